package evaluator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

type byName map[string]Policy

func (p byName) Policy(name string) (Policy, *decision.SystemError) { return p[name], nil }

func TestAPreviewOfAnotherPolicyChangesNoCollector(t *testing.T) {
	c := newFixture(t)
	c.settle()
	collecting := func(more map[string]CollectorSpec) Policy {
		more[facts.Kubernetes] = CollectorSpec{MaxAge: 10 * time.Second}
		return &fakePolicy{revision: "r2", answer: oneAtATime, manifest: Manifest{Collectors: more}}
	}
	c.evaluator.Policies = byName{
		"a":         c.policy,
		"fewer":     collecting(map[string]CollectorSpec{}),
		"more":      collecting(map[string]CollectorSpec{"y": {}}),
		"elsewhere": collecting(map[string]CollectorSpec{"x": {Settings: map[string]any{"url": "http://other"}}}),
	}
	for policy, want := range map[string]decision.Verdict{"fewer": decision.Approve, "more": decision.Defer, "elsewhere": decision.Defer} {
		q := Query{Application: decision.ApplicationRef{Namespace: "d", Name: "a", Policy: policy}, Type: decision.Disruption, Pods: []string{"a-1"}}
		answer, fault := c.evaluator.Preview(t.Context(), q)
		require.Equal(t, want, answer.Decisions[0].Verdict, policy)
		require.Equal(t, c.policy.manifest, *c.facts.configured.Load(), policy)
		if want == decision.Defer {
			require.Contains(t, fault.Message, "needs other facts than policy a")
		}
	}
}
