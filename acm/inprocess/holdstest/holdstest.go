// Package holdstest lets the operator's tests see the steps that the shipped bundles hold in the states of the exhaustive check.
// It is no public API.
package holdstest

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/exhaustive"
	"assent.dev/assent/acm/internal/serving/server"
	"assent.dev/assent/bundles"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Hold is a held step.
type Hold struct {
	exhaustive.Hold
	// Sent is the decision as the operator receives it.
	Sent *acmv1.Decision
}

// Each calls check with each hold, in a parallel subtest for each shipped bundle that matches. It leaves out states with more troubles.
func Each(t *testing.T, names *regexp.Regexp, maxTroubles int, check func(t *testing.T, policy string, h Hold)) {
	library, err := compile.CachingLibrary()
	require.NoError(t, err)
	gate := engine.Gate(library, time.Minute)
	gate.Untested = true
	folders, err := fs.ReadDir(bundles.Files(), ".")
	require.NoError(t, err)
	for _, folder := range folders {
		policy := strings.ReplaceAll(folder.Name(), "-", "_")
		if !names.MatchString(policy) {
			continue
		}
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			content, err := bundle.Shipped(bundles.Files(), policy)
			require.NoError(t, err)
			loaded, _, err := gate.Load(t.Context(), content)
			require.NoError(t, err)
			compiled, _ := loaded.Policy.(*engine.Policy)
			holds := 0
			for h := range exhaustive.Holds(t.Context(), compiled, loaded.Bundle, maxTroubles) {
				holds++
				sent := server.ResponseOf(decision.Answer{Decisions: []decision.Decision{h.Decision}}, "")
				check(t, policy, Hold{h, sent.GetDecisions()[0]})
			}
			require.Positive(t, holds)
			t.Logf("%d holds", holds)
		})
	}
}
