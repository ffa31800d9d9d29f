package evaluator

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

func TestAPolicyIsAskedTheSameWhetherItsPeersAreListedOrInTheBacklog(t *testing.T) {
	asked := func(backlog []decision.Backlog, instances ...decision.Instance) *decision.Question {
		c := newFixture(t)
		var q *decision.Question
		c.policy.answer = func(got *decision.Question, _ *facts.Snapshot) decision.Outcome {
			if got.Operation.Pod == pod(4) {
				q = got
			}
			return decision.Outcome{}
		}
		for range 2 {
			s := c.request(instances...)
			s.Backlog = backlog
			require.Len(t, c.evaluator.Evaluate(t.Context(), s).Decisions, len(instances))
			c.clock.Step(time.Millisecond)
			c.collect()
		}
		return q
	}
	listed := asked(nil, waits(0), waits(1), waits(2), waits(3), waits(4))
	require.Equal(t, 4, listed.Target.Peers.Count)
	backlog := []decision.Backlog{{Set: "a", Indices: []facts.Range{{First: 0, Last: 1}}, Pods: []string{pod(3)}}}
	require.Equal(t, listed, asked(backlog, waits(2), waits(4)))
}

func TestABacklogThatChangesIsCountedAnew(t *testing.T) {
	c := newFixture(t)
	peers := 0
	c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
		peers = q.Target.Peers.Count
		return decision.Outcome{}
	}
	c.settle(waits(4))
	for _, last := range []int{3, 1} {
		s := c.request(waits(4))
		s.Backlog = []decision.Backlog{{Set: "a", Indices: []facts.Range{{First: 0, Last: last}}}}
		c.evaluator.Evaluate(t.Context(), s)
		require.Equal(t, last+1, peers)
	}
}

func TestFactsFromBeforeAnOmittedPodWasReplacedApproveNothing(t *testing.T) {
	c := newFixture(t)
	c.settle(waits(1))
	s := c.request(waits(1))
	s.OmittedPods = 7
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(one(t, c.evaluator.Evaluate(t.Context(), s).Decisions)))
}

func TestAnUnsoundBacklogApprovesNothing(t *testing.T) {
	long := strings.Repeat("a", 64)
	for name, b := range map[string]decision.Backlog{
		"unknown set": {Set: "b"},
		"long name":   {Set: long},
		"backward":    {Set: "a", Indices: []facts.Range{{First: 2, Last: 1}}},
		"negative":    {Set: "a", Indices: []facts.Range{{First: -1, Last: 1}}},
		"vast":        {Set: "a", Indices: []facts.Range{{First: 0, Last: 1<<31 - 1}}},
	} {
		c := newFixture(t)
		c.settle(waits(1))
		s := c.request(waits(1))
		s.Sets, s.Backlog = append(s.Sets, decision.Set{Name: long, MaxUnavailable: 1}), []decision.Backlog{b}
		require.Equal(t, []string{decision.CodeACMMalformed}, codes(one(t, c.evaluator.Evaluate(t.Context(), s).Decisions)), name)
	}
}
