package bundle_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

// The released commits load this bundle. OPA 1.24 refuses it, since it checks a function's body against the arguments of each call.
// That check cannot be switched off, and a refused bundle holds every step of its applications.
func TestAHelperMayReadAFieldThatACallerLeavesOut(t *testing.T) {
	const urgency = `package apps.redis_test

is_urgent(change) if change.urgent

default urgency := "low"

urgency := "high" if is_urgent({"pod": "db-0"})

test_low_without_the_field if urgency == "low"
`
	_, report, err := load(t, bundletest.Bundle("redis").With(bundletest.Files{"urgency_test.rego": urgency}))
	require.NoError(t, err)
	require.Equal(t, 3, report.Passed)
}
