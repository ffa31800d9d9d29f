package evaluator

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

func always(*decision.Question, *facts.Snapshot) decision.Outcome {
	return decision.Outcome{Approve: true}
}

// counted is a request as today's operator makes it.
func (c *fixture) counted(instances ...decision.Instance) *decision.State {
	s := c.request(instances...)
	s.Caps, s.History = []decision.Cap{{Limit: c.cap}}, &decision.History{}
	for n := range s.Instances {
		if i := &s.Instances[n]; i.TakesDown() {
			i.CapUnit = i.Pod
		}
	}
	return s
}

// askAnew asks an ACM that knows nothing of earlier requests.
func (c *fixture) askAnew(s *decision.State) []decision.Decision {
	c.restart()
	c.evaluator.Evaluate(context.Background(), s)
	c.clock.Step(time.Millisecond)
	c.collect()
	return c.evaluator.Evaluate(context.Background(), s).Decisions
}

func TestANewLeaderOnlyAddsPodsUntilEarlierApprovalsHaveRunOut(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = always
	enough := DefaultExpiresAfter + decision.ExpiryMargin
	for _, stage := range []decision.Stage{decision.StageAdd, decision.StageDrain, decision.StageRemove, decision.StageRelease} {
		i := waits(1)
		i.Type, i.Stage = decision.Swap, stage
		s := c.counted(i)
		s.Session.ExclusiveFor = enough - 1
		want := []string{decision.CodeSessionNew}
		if stage == decision.StageAdd {
			want = []string{}
		}
		require.Equal(t, want, codes(one(t, c.askAnew(s))), stage)
		s.Session.ExclusiveFor = enough
		require.Equal(t, decision.Approve, one(t, c.askAnew(s)).Verdict, stage)
	}
}

func TestAnApprovalThatTheOperatorDoesNotHoldCountsForNothing(t *testing.T) {
	c := newFixture(t)
	require.Equal(t, decision.Approve, one(t, c.ask(waits(1))).Verdict)
	require.Equal(t, decision.Approve, one(t, c.ask(waits(2))).Verdict)
}

func TestTheCapIsTheOperatorsWhateverTheFactsSay(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = always
	s := c.counted(waits(1))
	s.Caps[0].Taken = []string{"what only the operator counts"}
	require.Equal(t, []string{decision.CodeCapFull}, codes(one(t, c.askAnew(s))))
	s.Instances[0].CapExempt = true
	require.Equal(t, decision.Approve, one(t, c.askAnew(s)).Verdict)
	c.down[2] = true
	require.Equal(t, decision.Approve, one(t, c.askAnew(c.counted(waits(1)))).Verdict)
}

func TestADenialStaysParkedOverARestartUntilTheBundleChanges(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Deny: []any{map[string]any{"code": "a.never", "message": "no"}}}
	}
	i := waits(1)
	i.DenialToken = one(t, c.askAnew(c.counted(i))).DenialToken
	i.State, c.policy.answer = decision.Denied, always
	require.Empty(t, c.askAnew(c.counted(i)))
	c.policy.revision = "r2"
	s := c.counted(i)
	d := one(t, c.askAnew(s))
	require.Equal(t, decision.Approve, d.Verdict)
	s.Holding = []decision.Holding{{Step: i.Step, DecisionID: d.ID}}
	require.Empty(t, c.askAnew(s), "no second approval beside the one that is held")
}

func TestThePolicySeesTheOperatorsHistoryAndTheApprovalsOfTheSameRequest(t *testing.T) {
	c := newFixture(t)
	c.cap = 5
	seen := map[string]int{}
	c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
		seen[q.Target.Pod] = len(q.History.Approved)
		require.Equal(t, decision.Unix(t0)-7200, q.History.Since)
		return decision.Outcome{Approve: true}
	}
	s := c.counted(waits(1), waits(2), waits(3))
	s.Instances[2].OutOfService = true // counted at an earlier stage
	s.History = &decision.History{Since: decision.Unix(t0) - 7200, Approved: []float64{decision.Unix(t0) - 60}}
	c.askAnew(s)
	require.Equal(t, map[string]int{"a-3": 1, "a-2": 1, "a-1": 2}, seen)
}

func TestAStepThatAnotherReplicaApprovedNeedsNewFactsToo(t *testing.T) {
	for name, trace := range map[string]func(*decision.State){
		"history": func(s *decision.State) { s.History.Approved = []float64{decision.Unix(t0)} },
		"progress": func(s *decision.State) {
			s.Operations = []decision.Summary{{Name: "op", Progress: decision.Progress{Done: 1}}}
		},
	} {
		c := newFixture(t)
		require.Equal(t, decision.Approve, one(t, c.askAnew(c.counted(waits(1)))).Verdict)
		s := c.counted(waits(1))
		trace(s)
		require.Equal(t, []string{decision.CodeFactsBehind}, codes(one(t, c.evaluator.Evaluate(t.Context(), s).Decisions)), name)
	}
}

func TestAPreviewCountsWhatIsApprovedOrUnderWay(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = always
	preview := func(pod string) []string {
		answer, fault := c.evaluator.Preview(t.Context(), Query{Application: c.request().Application, Type: decision.Disruption, Pods: []string{pod}})
		require.Nil(t, fault)
		return codes(one(t, answer.Decisions))
	}
	for _, i := range []decision.Instance{waits(1), runs(1, "d")} {
		c.askAnew(c.counted(i))
		require.Equal(t, []string{decision.CodePodBusy}, preview("a-1"))
		require.Equal(t, []string{decision.CodeCapFull}, preview("a-2"))
	}
}
