package bundle_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

// opa fmt stops at a file that is new already, such as the tests that acm new writes.
func TestTheAdviceForOldRegoMendsABundleWithNewerFiles(t *testing.T) {
	files := bundletest.Bundle("redis").With(bundletest.Files{
		"policy.rego": "package apps.redis\n\ndeny[r] { input.operation.pod == \"forbidden\"; r := {\"code\": \"own.forbidden\", \"message\": \"never this pod\"} }\n\napprove { input.operation.type == \"deployment\" }\n",
		"more.rego":   "package apps.redis\n\ndefer[r] { input.a; r := {\"code\": \"own.x\", \"message\": \"x\"} }\n",
	})
	_, _, err := load(t, files)
	require.ErrorContains(t, err, "redis/more.rego:3: written in Rego v0")
	_, advice, found := strings.Cut(err.Error(), "rewrite it with: opa ")
	require.True(t, found, err)

	dir := t.TempDir()
	bundletest.Write(t, dir, "redis", files)
	opa(t, dir, strings.Fields(advice)...)
	for _, name := range []string{"policy.rego", "more.rego"} {
		text, err := os.ReadFile(filepath.Join(dir, "redis", name))
		require.NoError(t, err)
		files[name] = string(text)
	}
	_, report, err := load(t, files)
	require.NoError(t, err)
	require.Equal(t, 2, report.Passed)
}
