package evaluator

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Whether the member of a pod that is down was removed, or must be announced again, only newer facts tell. Those that never
// come must not hold up a repair.
func TestAPodThatIsDownWaitsForFactsThatAreOnTheirWayAndForNoOthers(t *testing.T) {
	c := newFixture(t)
	c.down[1] = true
	c.collect()
	d := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(d))
	c.clock.Step(time.Millisecond)
	c.collect()
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions).Verdict)

	c = newFixture(t)
	c.down[1] = true
	c.collect()
	c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", Error: "nobody answers"}}})
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions).Verdict)
}

// An ACM that has just started does not know yet who is a member: a pod that somebody removed would come back in vain.
func TestARepairWaitsForWhatACollectorIsToDeliverForTheFirstTime(t *testing.T) {
	c := newFixture(t)
	c.down[1] = true
	c.settle(waits(1))
	c.policy.manifest.Collectors["y"] = contract.CollectorSpec{MaxAge: 2 * time.Second}
	ask := func() decision.Decision {
		return one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	}
	require.Equal(t, []string{decision.CodeFactsMissing}, codes(ask()))
	c.clock.Step(2 * time.Second)
	require.Equal(t, decision.Approve, ask().Verdict, "it may never come")
}

func TestAnApprovalNeedsFactsFromAfterTheLastStep(t *testing.T) {
	c := newFixture(t)
	c.cap = 2
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return decision.Outcome{Approve: true} }
	c.settle()
	c.clock.Step(time.Second)
	before := c.facts.refreshed.Load()
	d := one(t, c.evaluator.Evaluate(context.Background(), c.request(runs(4, "d0"), waits(1))).Decisions)
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(d))
	require.Equal(t, before+1, c.facts.refreshed.Load(), "and they are collected at once")
	require.Empty(t, c.notifications)
	c.clock.Step(time.Millisecond)
	c.collect()
	require.Equal(t, []string{CauseFacts}, c.notifications, "and the operator is told")
	d = one(t, c.evaluator.Evaluate(context.Background(), c.request(runs(4, "d0"), waits(1))).Decisions)
	require.Equal(t, decision.Approve, d.Verdict)
}

// A node loses power while the set is paused and nothing is asked: what was seen before the question must not answer it.
func TestAQuestionIsNotAnsweredByFactsFromBeforeItWasAsked(t *testing.T) {
	c := newFixture(t)
	c.settle()
	first := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(first))
	require.Positive(t, c.facts.refreshed.Load(), "new facts are collected at once")
	c.clock.Step(time.Millisecond)
	c.collect()
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions).Verdict)
	c.evaluator.Evaluate(context.Background(), c.request())
	c.clock.Step(time.Millisecond)
	again := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(again), "asked anew after a pause")
}

func TestAPodsReadinessOrUIDIsAFlightChangeToo(t *testing.T) {
	for name, change := range map[string]func(*decision.State){
		"uid":   func(s *decision.State) { s.Pods[3].UID = "new" },
		"ready": func(s *decision.State) { s.Pods[3].Ready = false },
	} {
		t.Run(name, func(t *testing.T) {
			c := newFixture(t)
			c.settle()
			c.clock.Step(time.Second)
			s := c.request(waits(1))
			change(s)
			require.Equal(t, []string{decision.CodeFactsBehind}, codes(one(t, c.evaluator.Evaluate(context.Background(), s).Decisions)))
		})
	}
}

func TestKubernetesFactsMustReachWhatTheOperatorHasSeen(t *testing.T) {
	c := newFixture(t)
	c.settle(waits(1))
	s := c.request(waits(1))
	s.Pods[2].ResourceVersion = "77"
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(one(t, c.evaluator.Evaluate(context.Background(), s).Decisions)))
	c.rv = 77
	c.collect()
	require.Subset(t, []string{CauseFacts}, c.notifications)
	require.NotEmpty(t, c.notifications)
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions).Verdict)
}

// A watch that is begun anew tells all pods in any order: that one was seen as it is now says nothing of the others.
func TestAPodThatTheOperatorSeesDownMustBeKnownAsItIs(t *testing.T) {
	c := newFixture(t)
	show := func(name, version string) {
		row := *c.facts.Snapshot().Pods().Get(name)
		row.ResourceVersion = version
		c.facts.Apply(facts.Changes{Pods: map[string]*facts.Pod{name: &row}, Seen: 200})
	}
	show(pod(3), "100")
	show(pod(0), "200")
	ask := func() decision.Decision {
		s := c.request(waits(1))
		s.Pods[3].ResourceVersion, s.Pods[3].Ready = "150", false
		return one(t, c.evaluator.Evaluate(context.Background(), s).Decisions)
	}
	ask()
	c.clock.Step(time.Millisecond)
	c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: decision.Unix(c.clock.Now())}}})
	d := ask()
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(d))
	require.Equal(t, "the operator has seen pod a-3 at resourceVersion 150, the ACM at 100", d.Reasons[0].Message)
	c.notifications = nil
	show(pod(3), "150")
	require.Equal(t, []string{CauseFacts}, c.notifications)
	require.Equal(t, decision.Approve, ask().Verdict)
}

// What keeps a verdict from being given, and with which code.
func TestFactsThatAreMissingStaleOrFailingDeferBeforeThePolicyIsAsked(t *testing.T) {
	report := func(c *fixture, r facts.Report) { c.facts.Apply(facts.Changes{Reports: []facts.Report{r}}) }
	for name, c := range map[string]struct {
		spoil     func(*fixture)
		available string
		whenDown  string
	}{
		"an application collector that never came": {func(c *fixture) {
			c.policy.manifest.Collectors["y"] = contract.CollectorSpec{MaxAge: 2 * time.Second}
			c.clock.Step(2 * time.Second)
		}, decision.CodeFactsMissing, ""},
		"one that fails":             {func(c *fixture) { report(c, facts.Report{Collector: "x", Error: "boom"}) }, decision.CodeFactsMissing, ""},
		"one that is too old":        {func(c *fixture) { c.clock.Step(6 * time.Second) }, decision.CodeFactsStale, ""},
		"kubernetes that fails":      {func(c *fixture) { report(c, facts.Report{Collector: facts.Kubernetes, Error: "forbidden"}) }, decision.CodeFactsMissing, decision.CodeFactsMissing},
		"kubernetes that is too old": {func(c *fixture) { c.clock.Step(11 * time.Second) }, decision.CodeFactsStale, decision.CodeFactsStale},
	} {
		t.Run(name, func(t *testing.T) {
			fixture := newFixture(t)
			fixture.down[2] = true
			fixture.settle(waits(1), waits(2))
			c.spoil(fixture)
			asked := fixture.policy.asked.Load()
			got := map[string]decision.Decision{}
			for _, d := range fixture.evaluator.Evaluate(context.Background(), fixture.request(waits(1), waits(2))).Decisions {
				got[d.Pod] = d
			}
			require.Equal(t, []string{c.available}, codes(got["a-1"]))
			if c.whenDown != "" {
				require.Equal(t, []string{c.whenDown}, codes(got["a-2"]))
				require.Equal(t, asked, fixture.policy.asked.Load())
			} else {
				require.Equal(t, decision.Approve, got["a-2"].Verdict, "a pod that is down may be repaired without them: %v", got["a-2"].Reasons)
			}
		})
	}
}

func TestWhatAStaleCollectorKnewIsUnknownToARepair(t *testing.T) {
	c := newFixture(t)
	c.down[2] = true
	yes := true
	c.settle()
	c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: decision.Unix(c.clock.Now()), Facts: &facts.Facts{
		Replace: true, Members: map[string]*facts.Member{"a-2": {Voter: &yes, Unknown: map[string]string{}}}, Election: &facts.Election{Leader: "a-1"},
	}}}})
	c.clock.Step(6 * time.Second)
	var q *decision.Question
	c.policy.answer = func(got *decision.Question, s *facts.Snapshot) decision.Outcome {
		q = got
		require.Nil(t, s.Members())
		return decision.Outcome{}
	}
	c.evaluator.Evaluate(context.Background(), c.request(waits(2)))
	require.Nil(t, q.Target.Member)
	require.Nil(t, q.Target.Quorum)
	require.Nil(t, q.Election)
	require.NotNil(t, c.facts.Snapshot().Members(), "facts themselves stay as they are")
}

func TestAnAdditionIsAskedWithUnknownFacts(t *testing.T) {
	c := newFixture(t)
	c.clock.Step(time.Minute)
	in := waits(4)
	in.Type, in.Stage = decision.ScaleOut, decision.StageAdd
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(in)).Decisions).Verdict)
	fresh := New(c.evaluator.Deps)
	fresh.Facts = &pushed{Store: facts.NewStore(nil)}
	d := one(t, fresh.Evaluate(context.Background(), c.request(in)).Decisions)
	require.Equal(t, []string{decision.CodeFactsMissing}, codes(d), "but nothing goes before pods have ever been listed")
}

// A claim's data is gone for good once released: whether the others still need it only the application can tell, as long as anybody
// is there to answer.
func TestDataIsNotDeletedOnWhatNobodyCouldTell(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return decision.Outcome{Approve: true} }
	release := waits(4)
	release.Type, release.Stage, release.DeletesData = decision.ScaleIn, decision.StageRelease, true
	c.wanted = 4
	c.facts.Apply(facts.Changes{Pods: map[string]*facts.Pod{"a-4": nil}})
	c.settle(release)
	c.facts.Apply(facts.Changes{Pods: map[string]*facts.Pod{"a-4": nil}, Reports: []facts.Report{{Collector: "x", Error: "nobody answers"}}})
	ask := func() decision.Decision {
		return one(t, c.evaluator.Evaluate(context.Background(), c.request(release)).Decisions)
	}
	require.Equal(t, []string{decision.CodeFactsMissing}, codes(ask()))
	c.wanted = 0
	c.facts.Apply(facts.Changes{Pods: map[string]*facts.Pod{"a-0": nil, "a-1": nil, "a-2": nil, "a-3": nil}})
	c.noPods = true
	last := ask()
	require.Equal(t, decision.Approve, last.Verdict, "nobody is left who could: %v", last.Reasons)
}

// Another cluster has an application of the same name, and all is well there.
func TestFactsOfAnotherClusterNeverApprove(t *testing.T) {
	c := newFixture(t)
	c.settle(waits(1))
	foreign := func(known int) *decision.State {
		s := c.request(waits(1))
		for i := known; i < len(s.Pods); i++ {
			s.Pods[i].UID = "elsewhere-" + s.Pods[i].UID
		}
		return s
	}
	c.evaluator.Evaluate(context.Background(), foreign(0))
	c.clock.Step(time.Millisecond)
	c.collect()
	d := one(t, c.evaluator.Evaluate(context.Background(), foreign(0)).Decisions)
	require.Equal(t, []string{decision.CodeFactsBehind}, codes(d))
	require.Contains(t, d.Reasons[0].Message, "pod a-0 with UID elsewhere-0")
	c.evaluator.Evaluate(context.Background(), foreign(1))
	c.clock.Step(time.Millisecond)
	c.collect()
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), foreign(1)).Decisions).Verdict, "a Pod that was recreated is no other cluster")
}
