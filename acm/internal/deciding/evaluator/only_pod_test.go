package evaluator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/judge"
)

// holdsUnseenDrains is a policy that lets an only pod restart, and sets checks.guard.hold_unseen.
type holdsUnseenDrains struct{ contract.Policy }

func (holdsUnseenDrains) Options(decision.OptionsKey) *decision.Options {
	return &decision.Options{Checks: map[string]any{"restart": map[string]any{}, "guard": map[string]any{"hold_unseen": true}}}
}

func TestOnlyPod(t *testing.T) {
	drain := waits(0)
	drain.Operation = "drain"
	drain.Type = decision.Disruption
	drain.Cause = "eviction"
	for name, tc := range map[string]struct {
		voters []string
		steps  []decision.Instance
		want   []string
	}{
		"no other voter":                     {[]string{"a-0"}, []decision.Instance{drain, waits(0)}, []string{}},
		"outside voters":                     {[]string{"a-0", "b-0", "b-1"}, []decision.Instance{waits(0)}, []string{decision.CodeFactsMissing}},
		"outside voters, after a held drain": {[]string{"a-0", "b-0", "b-1"}, []decision.Instance{drain, waits(0)}, []string{decision.CodeFactsMissing}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFixture(t)
			c.wanted = 1
			c.policy.manifest.Collectors["x"] = contract.CollectorSpec{MaxAge: 5 * time.Second, OfSystem: true}
			c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
				return decision.Outcome{Approve: q.Operation.Type == decision.Deployment}
			}
			c.evaluator.Policies = boundOnly{judge.Bound{Policy: holdsUnseenDrains{c.policy}}}
			c.evaluator.DrainUnseenAfter = unseenAfter
			evaluate := func() []decision.Decision {
				s := c.request(tc.steps...)
				s.Pods = s.Pods[:1]
				s.Sets[0].UnseenSince = t0.Add(-unseenAfter)
				return c.evaluator.Evaluate(t.Context(), s).Decisions
			}
			evaluate()
			c.clock.Step(time.Millisecond)
			c.collect()
			members := map[string]*facts.Member{}
			for _, voter := range tc.voters {
				members[voter] = &facts.Member{Voter: new(true), Healthy: new(true), CaughtUp: new(true)}
			}
			now := decision.Unix(c.clock.Now())
			c.facts.Apply(facts.Changes{
				At: now, Pods: map[string]*facts.Pod{"a-1": nil, "a-2": nil, "a-3": nil, "a-4": nil},
				Reports: []facts.Report{{Collector: "x", OK: true, AsOf: now, Facts: &facts.Facts{Replace: true, Members: members}}},
			})
			c.facts.Apply(facts.Changes{At: now, Reports: []facts.Report{{Collector: "x", Error: "no such Secret"}}})

			decisions := evaluate()
			last := decisions[len(decisions)-1]
			require.Equal(t, decision.Deployment, last.Type)
			require.Equal(t, tc.want, codes(last))
		})
	}
}
