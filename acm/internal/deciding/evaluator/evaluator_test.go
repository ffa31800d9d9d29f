package evaluator

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestOfTwoStepsThatAreSafeAloneOneIsApproved(t *testing.T) {
	c := newFixture(t)
	drain := waits(1)
	drain.Type, drain.Operation = decision.Disruption, "drain"
	got := verdicts(c.ask(waits(2), drain))
	require.Equal(t, map[string]decision.Verdict{"a-1": decision.Approve, "a-2": decision.Defer}, got)
}

// A thousand times, two callers at once repeat one question while facts change: one approval.
func TestAThousandParallelRepeatsReserveOneSlot(t *testing.T) {
	for range 1000 {
		c := newFixture(t)
		c.settle(waits(1), waits(2))
		s := c.request(waits(1), waits(2))
		answers := make([]decision.Answer, 4)
		var all sync.WaitGroup
		for n := range answers {
			all.Go(func() { answers[n] = c.evaluator.Evaluate(context.Background(), s) })
		}
		all.Go(c.collect)
		all.Go(func() {
			_, fault := c.evaluator.Preview(context.Background(), Query{Application: s.Application, Type: decision.Disruption, Pods: []string{"a-3"}})
			require.Nil(t, fault)
		})
		all.Wait()
		approved := 0
		for _, d := range answers[0].Decisions {
			if d.Verdict == decision.Approve {
				approved++
			}
		}
		require.Equal(t, 1, approved)
		for _, a := range answers[1:] {
			require.Equal(t, verdicts(answers[0].Decisions), verdicts(a.Decisions), "a repeated request takes no second slot")
		}
		seen, err := c.evaluator.Inspect(context.Background())
		require.NoError(t, err)
		require.Len(t, seen.Reservations, 1)
	}
}

func TestCaughtUpIsWhatCountsAndReachesThePolicyAsAFact(t *testing.T) {
	c := newFixture(t)
	c.settle(waits(1))
	yes, no := true, false
	members := map[string]*facts.Member{}
	for i := range 5 {
		members[pod(i)] = &facts.Member{Voter: &yes, Healthy: &yes, CaughtUp: &yes, Unknown: map[string]string{}}
	}
	members["a-3"].CaughtUp = &no
	c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: decision.Unix(c.clock.Now()), Facts: &facts.Facts{Members: members}}}})
	var q *decision.Question
	c.policy.answer = func(got *decision.Question, _ *facts.Snapshot) decision.Outcome {
		q = got
		return decision.Outcome{Approve: true}
	}
	c.evaluator.Evaluate(context.Background(), c.request(waits(1)))
	require.Equal(t, decision.Names{Count: 1, Examples: []string{"a-3"}}, q.Target.Others.Lagging)
	require.Equal(t, 5, q.Target.Quorum.Up, "Ready and healthy, all the same")
}

func TestTheElectionReachesThePolicyAsItStands(t *testing.T) {
	c := newFixture(t)
	c.settle(waits(1))
	var q *decision.Question
	c.policy.answer = func(got *decision.Question, _ *facts.Snapshot) decision.Outcome {
		q = got
		return decision.Outcome{}
	}
	for _, e := range []*facts.Election{nil, {InProgress: true, Since: 3}, {Since: 4}, {Leader: "a-1", Since: 5}} {
		c.facts.Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: decision.Unix(c.clock.Now()), Facts: &facts.Facts{Replace: true, Election: e}}}})
		c.evaluator.Evaluate(context.Background(), c.request(waits(1)))
		require.Equal(t, e, q.Election)
		require.Equal(t, e != nil && e.Leader == "a-1", q.Target.IsLeader)
	}
}

func TestTheHardCapShowsThePolicysReasonsForTheFirstAndAnswersTheRestAlone(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return decision.Outcome{Approve: true} }
	c.settle(runs(0, "d0"), waits(1), waits(2), waits(3))
	asked := c.policy.asked.Load()
	ds := c.evaluator.Evaluate(context.Background(), c.request(runs(0, "d0"), waits(1), waits(2), waits(3))).Decisions
	require.Len(t, ds, 3)
	for _, d := range ds {
		require.Equal(t, decision.Defer, d.Verdict)
		require.Equal(t, []string{decision.CodeCapFull}, codes(d))
	}
	require.Equal(t, asked+1, c.policy.asked.Load())
}

func TestWhatTheSystemSaysAgainIsLoggedOnce(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return decision.Outcome{Approve: true} }
	c.settle(runs(0, "d0"), waits(1), waits(2), waits(3))
	c.log = nil
	first := c.evaluator.Evaluate(context.Background(), c.request(runs(0, "d0"), waits(1), waits(2), waits(3))).Decisions
	require.Len(t, c.log, 3)
	c.log = nil
	again := c.evaluator.Evaluate(context.Background(), c.request(runs(0, "d0"), waits(1), waits(2), waits(3))).Decisions
	require.Empty(t, c.log)
	require.Equal(t, first, again)
	c.evaluator.Evaluate(context.Background(), c.request(runs(3, "d3"), waits(1), waits(2)))
	require.Len(t, c.log, 2, "facts are from before that change: another reason")
}

func TestUnchangedQuestionsRepeatTheirDefersWithoutThePolicy(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Defer: []any{map[string]any{"code": "pace.soak", "message": "soaking", "retry_after": 3.0}}}
	}
	c.settle(waits(1))
	first := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	c.clock.Step(2 * time.Second)
	again := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.Equal(t, first.ID, again.ID)
	c.clock.Step(time.Second)
	later := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.NotEqual(t, first.ID, later.ID, "its retry_after has passed")
	c.policy.revision = "r2"
	other := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	require.NotEqual(t, later.ID, other.ID, "the bundle changed")
}

func TestADenialIsParkedWithoutAnEvaluation(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Deny: []any{map[string]any{"code": "a.never", "message": "no"}}}
	}
	d := one(t, c.ask(waits(1)))
	require.Equal(t, decision.Deny, d.Verdict)
	require.Equal(t, decision.DenyRetry, d.RetryAfter)
	asked := c.policy.asked.Load()
	parked := waits(1)
	parked.State = decision.Denied
	parked.DenialToken = d.DenialToken
	require.Empty(t, c.evaluator.Evaluate(context.Background(), c.request(parked)).Decisions)
	require.Equal(t, asked, c.policy.asked.Load())
	c.policy.answer, c.policy.revision = oneAtATime, "r2"
	require.Equal(t, decision.Approve, one(t, c.evaluator.Evaluate(context.Background(), c.request(parked)).Decisions).Verdict, "a new bundle is a new answer")
}

func TestSystemAndSilenceHaveCodesOfTheirOwnAndNoneApproves(t *testing.T) {
	given := map[string]decision.Decision{}
	take := func(ds []decision.Decision) {
		for _, d := range ds {
			for _, r := range d.Reasons {
				given[r.Code] = d
			}
		}
	}
	for _, code := range []string{decision.CodePolicyUndefined, decision.CodePolicyConflict, decision.CodePolicyError, decision.CodePolicyTimeout} {
		c := newFixture(t)
		c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
			return decision.Outcome{Approve: true, Err: &decision.SystemError{Code: code, Message: "m"}}
		}
		take(c.ask(waits(1)))
	}
	for _, outcome := range []decision.Outcome{{}, {Approve: "yes"}} {
		c := newFixture(t)
		c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return outcome }
		take(c.ask(waits(1)))
	}
	for _, code := range []string{decision.CodeBundleMissing, decision.CodeBundleInvalid} {
		c := newFixture(t)
		c.evaluator.Policies = noPolicy{decision.SystemError{Code: code, Message: "no policy"}}
		take(c.ask(waits(1)))
	}
	c := newFixture(t)
	young := c.request(waits(1))
	young.Session.ExclusiveFor = 0
	take(c.evaluator.Evaluate(context.Background(), young).Decisions)
	late, end := context.WithCancel(context.Background())
	end()
	c.evaluator.turn <- struct{}{}
	take(c.evaluator.Evaluate(late, c.request(waits(1))).Decisions)
	<-c.evaluator.turn
	bad := c.request(waits(1))
	bad.MaxUnavailable = 0
	take(c.evaluator.Evaluate(context.Background(), bad).Decisions)
	odd := waits(1)
	odd.Stage = "erase"
	take(c.ask(odd))
	c = newFixture(t)
	take(c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions) // behind: the first request
	c.clock.Step(6 * time.Second)
	take(c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
	c = newFixture(t)
	c.policy.manifest.Collectors["y"] = contract.CollectorSpec{}
	take(c.ask(waits(1)))
	c = newFixture(t)
	take(c.ask(runs(1, "d"), waits(2), waits(3)))
	busy := waits(1)
	busy.Operation = "other"
	take(c.ask(waits(1), busy))
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Defer: []any{map[string]any{"code": "x.leads", "message": "m", "need": map[string]any{"action": "shed", "subject": ""}}}}
	}
	take(c.ask(waits(1), waits(2)))

	take(askWithOnlyCopy(t, losesDisk(1)))
	rejoins := map[string]any{"rejoins_empty": "always"}
	take([]decision.Decision{
		rebuildCase{}.ask(t),
		rebuildCase{checks: map[string]any{"guard": rejoins}, change: func(f *facts.Facts) { f.Members[pod(2)].CaughtUp = new(false) }}.ask(t),
		rebuildCase{checks: map[string]any{"guard": rejoins, "primary": map[string]any{"collector": "x"}}, change: func(f *facts.Facts) { f.Election.Leader = pod(1) }}.ask(t),
		rebuildWith(unhealthyMembers(1), shardOn(nil, "unassigned-1", "unassigned-2")).ask(t),
	})

	operators := []acmv1.ReasonCode{ // the operator's own, and those of ACMs that keep a ledger
		acmv1.ReasonCode_REASON_CODE_ACM_STARTING, acmv1.ReasonCode_REASON_CODE_ACM_NOT_DECIDING, acmv1.ReasonCode_REASON_CODE_SESSION_SUPERSEDED,
		acmv1.ReasonCode_REASON_CODE_ACM_UNAVAILABLE, acmv1.ReasonCode_REASON_CODE_APPLICATION_CONFLICT,
		acmv1.ReasonCode_REASON_CODE_SET_PAUSED, acmv1.ReasonCode_REASON_CODE_GRANT_EXPIRED, acmv1.ReasonCode_REASON_CODE_NOT_ASKED,
		acmv1.ReasonCode_REASON_CODE_STATE_CHANGED, acmv1.ReasonCode_REASON_CODE_POD_REFUSED,
		acmv1.ReasonCode_REASON_CODE_CAP_NODE_GROUP, acmv1.ReasonCode_REASON_CODE_NODE_DENIED, acmv1.ReasonCode_REASON_CODE_CAP_SWAPS,
		acmv1.ReasonCode_REASON_CODE_NODE_UNPROVEN, acmv1.ReasonCode_REASON_CODE_OVERRIDE_FORCED, acmv1.ReasonCode_REASON_CODE_ACM_REFUSED,
		acmv1.ReasonCode_REASON_CODE_CLAIM_DELETED, acmv1.ReasonCode_REASON_CODE_NODE_NO_PLACE, acmv1.ReasonCode_REASON_CODE_ACTION_FAILED,
		acmv1.ReasonCode_REASON_CODE_EVICTION_REFUSED, acmv1.ReasonCode_REASON_CODE_NODE_TURN, acmv1.ReasonCode_REASON_CODE_NODE_OTHERS,
		acmv1.ReasonCode_REASON_CODE_OWNER_BUSY, acmv1.ReasonCode_REASON_CODE_OWNER_SIZE_UNKNOWN,
		acmv1.ReasonCode_REASON_CODE_ROLLOUT_UNTRIED, acmv1.ReasonCode_REASON_CODE_ROLLOUT_FAILED,
		acmv1.ReasonCode_REASON_CODE_MAINTENANCE_INVALID, acmv1.ReasonCode_REASON_CODE_MAINTENANCE_UNDERWAY,
		acmv1.ReasonCode_REASON_CODE_MAINTENANCE_SCHEDULABLE, acmv1.ReasonCode_REASON_CODE_MAINTENANCE_RETURNING,
	}
	for number := range acmv1.ReasonCode_name {
		code := acmv1.ReasonCode(number)
		if code == 0 || slices.Contains(operators, code) {
			continue
		}
		d, ok := given[code.Code()]
		require.True(t, ok, "no path of this test ends in %s", code.Code())
		require.Equal(t, decision.Defer, d.Verdict, code.Code())
	}
}

func TestParametersThatFailTakeTheApprovalBack(t *testing.T) {
	for name, spoil := range map[string]func(*fakePolicy){
		"malformed": func(p *fakePolicy) { p.params = map[string]any{"Bad Key": "x"} },
		"failing": func(p *fakePolicy) {
			p.fault = &decision.SystemError{Code: decision.CodePolicyError, Message: "m"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFixture(t)
			spoil(c.policy)
			require.Equal(t, decision.Defer, one(t, c.ask(waits(1))).Verdict)
			seen, err := c.evaluator.Inspect(context.Background())
			require.NoError(t, err)
			require.Empty(t, seen.Reservations)
		})
	}
	c := newFixture(t)
	c.policy.params = map[string]any{"mode": "fast"}
	require.Equal(t, map[string]string{"mode": "fast"}, one(t, c.ask(waits(1))).Parameters)
}

func TestThePreviewReservesNothingAndCountsItsOwnApprovals(t *testing.T) {
	c := newFixture(t)
	c.settle()
	q := Query{Application: decision.ApplicationRef{Namespace: "d", Name: "a", Policy: "a"}, Type: decision.Disruption, Pods: []string{"a-1", "a-2"}}
	for range 2 {
		answer, fault := c.evaluator.Preview(context.Background(), q)
		require.Nil(t, fault)
		got := verdicts(answer.Decisions)
		require.Equal(t, map[string]decision.Verdict{"a-1": decision.Defer, "a-2": decision.Approve}, got)
	}
	seen, err := c.evaluator.Inspect(context.Background())
	require.NoError(t, err)
	require.Empty(t, seen.Reservations)
	require.True(t, c.log[len(c.log)-1].Preview)
	require.Equal(t, decision.Approve, one(t, c.ask(waits(1))).Verdict)
}

// Facts come a while after the first question.
func TestAPreviewWithoutFactsSaysWhyAndNotThatThereIsNoSuchPod(t *testing.T) {
	c := newFixture(t)
	full := c.facts.Store
	c.facts.Store = facts.NewStore(nil)
	for _, code := range []string{decision.CodeFactsMissing, decision.CodeBundleMissing} {
		q := Query{Application: decision.ApplicationRef{Namespace: "d", Name: "a", Policy: "a"}, Type: decision.Disruption, Pods: []string{"a-1", "a-9"}, Own: true}
		answer, fault := c.evaluator.Preview(context.Background(), q)
		require.Equal(t, code, fault.Code)
		require.Equal(t, map[string]decision.Verdict{"a-1": decision.Defer, "a-9": decision.Defer}, verdicts(answer.Decisions))
		require.Equal(t, []string{code}, codes(answer.Decisions[0]))
		q.Pods, q.Node = nil, "n"
		answer, fault = c.evaluator.Preview(context.Background(), q)
		require.Equal(t, code, fault.Code, "which pods are on the node is not known")
		require.Empty(t, answer.Decisions)
		c.evaluator.Policies = noPolicy{decision.SystemError{Code: decision.CodeBundleMissing, Message: "none"}}
	}
	c.facts.Store = full
	c.evaluator.Policies = c.policy
	answer, fault := c.evaluator.Preview(context.Background(), Query{Application: decision.ApplicationRef{Namespace: "d", Name: "a", Policy: "a"}, Type: decision.Disruption, Pods: []string{"a-9"}})
	require.Nil(t, fault)
	require.Empty(t, answer.Decisions)
}

func TestABatchThatRunsOutOfTimeDefersTheRest(t *testing.T) {
	c := newFixture(t)
	c.cap = 5
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		c.clock.Step(DefaultBatchTimeout)
		return decision.Outcome{Approve: true}
	}
	ds := c.ask(waits(1), waits(2))
	require.Equal(t, decision.Approve, ds[0].Verdict)
	require.Equal(t, []string{decision.CodePolicyTimeout}, codes(ds[1]))
}

// Time is enough for one pod in each request, and facts change all the while. The last one must get its turn all the same.
func TestEveryPodGetsItsTurnHoweverOftenTimeRunsOut(t *testing.T) {
	c := newFixture(t)
	asked := map[string]int{}
	c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
		c.clock.Step(DefaultBatchTimeout)
		asked[q.Target.Pod]++
		return decision.Outcome{Approve: q.Target.Pod == "a-0"}
	}
	all := []decision.Instance{waits(0), waits(1), waits(2), waits(3), waits(4)}
	c.settle(all...)
	var last []decision.Decision
	for range 5 {
		c.clock.Step(time.Millisecond)
		c.collect()
		last = c.evaluator.Evaluate(context.Background(), c.request(all...)).Decisions
	}
	require.Equal(t, map[string]int{"a-0": 1, "a-1": 1, "a-2": 1, "a-3": 1, "a-4": 1}, asked)
	require.Equal(t, decision.Approve, verdicts(last)["a-0"])
	c.clock.Step(time.Millisecond)
	c.collect()
	c.evaluator.Evaluate(context.Background(), c.request(all[1:]...))
	require.Equal(t, 2, asked["a-4"], "then the first are evaluated anew")
}

// The rules may still be compiled when the request ends. The pod is not evaluated then, and must not lose its place for that.
func TestAPodWhoseEvaluationIsCutShortComesFirstOnceMore(t *testing.T) {
	// After the second cut, the next pod has its turn: one that is always too slow must not starve it.
	for _, cuts := range []int{1, 2} {
		c := newFixture(t)
		c.settle(waits(1), waits(2))
		var asked []string
		for request := 0; request <= cuts; request++ {
			ctx, endRequest := context.WithCancel(context.Background())
			c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
				asked = append(asked, q.Target.Pod)
				if request < cuts && q.Target.Pod == "a-2" {
					endRequest()
					return decision.Outcome{Err: &decision.SystemError{Code: decision.CodePolicyTimeout, Message: "no answer in time"}}
				}
				return decision.Outcome{Defer: []any{map[string]any{"code": "a.waits", "message": "later"}}}
			}
			c.evaluator.Evaluate(ctx, c.request(waits(1), waits(2)))
			endRequest()
		}
		require.Equal(t, []string{"a-2", "a-2", "a-1"}, asked, "after %d cuts", cuts)
	}
}

// An answer that comes after its deadline is none, so a caller in a hurry would never get any.
func TestABatchEndsBeforeItsCallersDeadline(t *testing.T) {
	c := newFixture(t)
	c.cap, c.evaluator.BatchTimeout = 5, time.Hour
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		c.clock.Step(time.Minute)
		return decision.Outcome{Approve: true}
	}
	c.settle(waits(1), waits(2))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ds := c.evaluator.Evaluate(ctx, c.request(waits(1), waits(2))).Decisions
	require.Equal(t, decision.Approve, ds[0].Verdict)
	require.Equal(t, []string{decision.CodePolicyTimeout}, codes(ds[1]))
}

func TestARepeatedRefusalIsLoggedOnce(t *testing.T) {
	c := newFixture(t)
	c.evaluator.Policies = noPolicy{decision.SystemError{Code: decision.CodeBundleInvalid, Message: "broken"}}
	for range 10 {
		d := one(t, c.evaluator.Evaluate(context.Background(), c.request(waits(1))).Decisions)
		require.Equal(t, []string{decision.CodeBundleInvalid}, codes(d))
	}
	require.Len(t, c.log, 1)
	c.evaluator.Policies = noPolicy{decision.SystemError{Code: decision.CodeBundleMissing, Message: "none"}}
	for range 10 {
		c.evaluator.Evaluate(context.Background(), c.request(waits(1), waits(2)))
	}
	require.Len(t, c.log, 3, "once for each pod that waits, and for each reason")
}

func TestEveryDecisionIsLoggedWithItsQuestion(t *testing.T) {
	c := newFixture(t)
	d := one(t, c.ask(waits(1)))
	e := c.log[len(c.log)-1]
	require.Equal(t, d, e.Decision)
	require.Equal(t, "a-1", e.Question.Target.Pod)
	require.Equal(t, c.number, e.Request)
}

// An answer that no fact can change must not be followed by "ask again": two processes would ask and answer without end.
func TestNobodyIsNotifiedAboutWhatOnlyTimeOrABundleCanChange(t *testing.T) {
	starting := newFixture(t)
	young := func() *decision.State {
		s := starting.request(waits(1))
		s.Session.ExclusiveFor = time.Second
		return s
	}
	for range 5 {
		require.Equal(t, []string{decision.CodeSessionNew}, codes(one(t, starting.evaluator.Evaluate(context.Background(), young()).Decisions)))
		starting.collect()
	}
	require.Empty(t, starting.notifications)

	bare := newFixture(t)
	bare.evaluator.Policies = noPolicy{decision.SystemError{Code: decision.CodeBundleMissing, Message: "none"}}
	for range 5 {
		bare.evaluator.Evaluate(context.Background(), bare.request(waits(1)))
		bare.collect()
	}
	require.Empty(t, bare.notifications)
	bare.evaluator.BundleChanged()
	require.Equal(t, []string{CauseBundle}, bare.notifications)
}

// A bundle that denied everything is mended: whoever is evaluated first must still see the others as waiting, or a leader goes
// before them.
func TestDeniedPeersThatAreEvaluatedAnewCountAsWaiting(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome {
		return decision.Outcome{Deny: []any{map[string]any{"code": "a.freeze", "message": "frozen"}}}
	}
	tokens := map[string]string{}
	for _, d := range c.ask(waits(1), waits(2)) {
		tokens[d.Pod] = d.DenialToken
	}
	denied := func(i int) decision.Instance {
		in := waits(i)
		in.DenialToken = tokens[in.Pod]
		in.State = decision.Denied
		return in
	}
	peers := map[string]int{}
	c.policy.answer = func(q *decision.Question, _ *facts.Snapshot) decision.Outcome {
		peers[q.Target.Pod] = q.Target.Peers.Count
		return decision.Outcome{}
	}
	c.ask(denied(1), denied(2))
	require.Empty(t, peers, "the denials stand")
	c.policy.revision = "r2"
	c.ask(denied(1), denied(2))
	require.Equal(t, map[string]int{"a-1": 1, "a-2": 1}, peers)
}

// A voter that has just come back serves. To take it down while another is down is no repair.
func TestTheHardCapCountsAPodThatIsReadyAndDoesNotCountAsAvailableYetAsOneThatServes(t *testing.T) {
	c := newFixture(t)
	c.policy.answer = func(*decision.Question, *facts.Snapshot) decision.Outcome { return decision.Outcome{Approve: true} }
	c.down[2] = true
	ask := func() []decision.Decision {
		s := c.request(waits(1))
		s.Pods[1].WithinMinReady = true
		return c.evaluator.Evaluate(context.Background(), s).Decisions
	}
	ask()
	c.clock.Step(time.Millisecond)
	c.collect()
	require.Equal(t, []string{decision.CodeCapFull}, codes(one(t, ask())))
}
