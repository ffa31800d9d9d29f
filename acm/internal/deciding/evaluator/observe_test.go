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

type boundOnly struct{ bound judge.Bound }

func (b boundOnly) Policy(string) (contract.Policy, *decision.SystemError) { return b.bound, nil }

// ignoring lists the floor's code as one that does not count while the application is stopped.
type ignoring struct{ *fakePolicy }

func (ignoring) Options(decision.OptionsKey) *decision.Options {
	return &decision.Options{Checks: map[string]any{"stop": map[string]any{"ignores": []any{"platform"}}}}
}

func TestBound(t *testing.T) {
	freeze := &fakePolicy{answer: func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Defer: []any{map[string]any{"code": "platform.freeze", "message": "no"}}}
	}}
	blind := func(t *testing.T, b judge.Bound) decision.Decision {
		c := newFixture(t)
		b.Policy = c.policy
		c.evaluator.Policies = boundOnly{b}
		c.settle(waits(0))
		c.clock.Step(6 * time.Second)
		return one(t, c.evaluator.Evaluate(t.Context(), c.request(waits(0))).Decisions)
	}
	t.Run("stale facts", func(t *testing.T) {
		require.Equal(t, []string{decision.CodeFactsStale}, codes(blind(t, judge.Bound{})))
		observed := blind(t, judge.Bound{Observe: true})
		require.Equal(t, decision.Approve, observed.Verdict)
		require.Contains(t, observed.Warnings[0].Message, decision.CodeFactsStale)
		require.Equal(t, []string{"platform.freeze"}, codes(blind(t, judge.Bound{Observe: true, Floor: freeze})))
	})
	t.Run("thresholds cannot ignore the floor", func(t *testing.T) {
		c, leaving := newFixture(t), waits(0)
		c.evaluator.Policies, c.wanted, leaving.Type = boundOnly{judge.Bound{Policy: ignoring{c.policy}, Floor: freeze}}, 0, decision.ScaleIn
		require.Equal(t, []string{"platform.freeze"}, codes(one(t, c.ask(leaving))))
	})
}
