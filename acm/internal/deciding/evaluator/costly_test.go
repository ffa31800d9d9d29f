package evaluator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// deliver pushes fresh pods, and facts of the collector whose collection began so long ago.
func (c *fixture) deliver(age time.Duration, pace facts.Pace) {
	c.collect()
	c.facts.Apply(facts.Changes{Forget: []string{"x"}})
	began := decision.Unix(c.clock.Now().Add(-age))
	c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: began, Facts: &facts.Facts{Replace: true}, Pace: pace}}})
}

func TestCostlyFacts(t *testing.T) {
	slow := facts.Pace{Costly: true, Took: 10}
	// waiting returns a fixture whose step has waited for an hour.
	waiting := func(t *testing.T) *fixture {
		c := newFixture(t)
		c.settle(waits(0))
		c.clock.Step(time.Hour)
		return c
	}
	codesOfStep := func(t *testing.T, c *fixture) []string {
		return codes(one(t, c.evaluator.Evaluate(t.Context(), c.request(waits(0))).Decisions))
	}
	t.Run("their own time comes on top of the age", func(t *testing.T) {
		c := waiting(t)
		c.deliver(15*time.Second, slow)
		require.Empty(t, codesOfStep(t, c))
		c.deliver(16*time.Second, slow)
		require.Equal(t, []string{decision.CodeFactsBehind}, codesOfStep(t, c))
	})
	t.Run("a listing from before the last step approves nothing", func(t *testing.T) {
		c := newFixture(t)
		c.settle(waits(0))
		c.deliver(10*time.Second, slow)
		require.Equal(t, []string{decision.CodeFactsBehind}, codesOfStep(t, c))
	})
	t.Run("a pod that is down waits for them too", func(t *testing.T) {
		c := newFixture(t)
		c.down[0] = true
		c.settle(waits(0))
		c.clock.Step(time.Hour)
		c.deliver(time.Minute, slow)
		require.Equal(t, []string{decision.CodeFactsBehind}, codesOfStep(t, c))

		c.facts.Apply(facts.Changes{Forget: []string{"x"}, Listing: []string{"x"}})
		require.Equal(t, []string{decision.CodeFactsBehind}, codesOfStep(t, c), "during the first listing")
	})
	t.Run("warming up is no lag", func(t *testing.T) {
		c := waiting(t)
		c.deliver(0, facts.Pace{WarmingUp: true})
		require.Equal(t, []string{decision.CodeFactsBehind}, codesOfStep(t, c))
	})
	t.Run("only a step that waits keeps them fresh", func(t *testing.T) {
		c := newFixture(t)
		c.evaluator.Evaluate(t.Context(), c.request(waits(0)))
		require.Equal(t, t0.Add(maxRequestGap), *c.facts.freshUntil.Load())
		c.evaluator.Evaluate(t.Context(), c.request(runs(0, "d1")))
		require.Zero(t, *c.facts.freshUntil.Load())
	})
	t.Run("a preview uses those at rest", func(t *testing.T) {
		c := waiting(t)
		c.deliver(time.Minute, slow)
		refreshesOf := func(pod string, background bool) int32 {
			before := c.facts.refreshed.Load()
			q := Query{Application: c.request().Application, Type: decision.Disruption, Pods: []string{pod}, Own: true, Background: background}
			answer, fault := c.evaluator.Preview(t.Context(), q)
			require.Nil(t, fault)
			for _, d := range answer.Decisions {
				require.NotContains(t, codes(d), decision.CodeFactsBehind)
			}
			return c.facts.refreshed.Load() - before
		}
		require.Zero(t, refreshesOf("-", false), "the preview with which a trial keeps the collectors running")
		require.Zero(t, refreshesOf(pod(0), true))
		require.EqualValues(t, 1, refreshesOf(pod(0), false))
		c.down[1] = true
		c.deliver(time.Minute, slow)
		require.EqualValues(t, 1, refreshesOf(pod(0), true), "a hold may have ended")
	})
}
