package server

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// verdictOf gives the only decision's verdict and first reason.
func verdictOf(t *testing.T, r *acmv1.EvaluateResponse) (string, string) {
	t.Helper()
	require.Len(t, r.GetDecisions(), 1)
	d := r.GetDecisions()[0]
	if len(d.GetReasons()) == 0 {
		return d.GetVerdict().Code(), ""
	}
	return d.GetVerdict().Code(), d.GetReasons()[0].GetCode()
}

// opened asks once, so that the application is known, and publishes its pods.
func opened(t *testing.T, w *world) {
	t.Helper()
	first := request(1)
	first.Instances = nil
	w.evaluate(first)
	w.available()
}

func TestAnApprovalCarriesEverythingTheOperatorNeeds(t *testing.T) {
	w := acm(t, "a", approving())
	opened(t, w)
	r := w.evaluate(request(2))
	require.Equal(t, "s-1", r.GetSessionId())
	require.Equal(t, uint64(2), r.GetRequestNumber())
	require.Len(t, r.GetDecisions(), 1)
	d := r.GetDecisions()[0]
	require.Equal(t, acmv1.Verdict_VERDICT_APPROVE, d.GetVerdict())
	require.Equal(t, acmv1.Stage_STAGE_REMOVE, d.GetStage())
	require.Equal(t, "op-1", d.GetOperation())
	require.Equal(t, "etcd-1", d.GetPod())
	require.Equal(t, 30*time.Second, d.GetExpiresAfter().AsDuration())
	require.Equal(t, "test-1", d.GetBundleRevision())
	require.NotEmpty(t, d.GetDecisionId())
	require.NotEmpty(t, d.GetFactsVersion())
	require.Equal(t, map[string]string{"note": "go"}, d.GetParameters())
}

func TestReasonsNeedsAndRetryCrossTheWire(t *testing.T) {
	p := &policy{outcome: decision.Outcome{
		Defer: []any{map[string]any{"code": "quorum.majority", "message": "1 of 3", "retry_after": 7.5,
			"details": map[string]any{"up": 1.0, "pods": []any{"etcd-2"}}, "need": map[string]any{"action": "leader.transfer", "subject": "etcd-1"}}},
		Warn: []any{map[string]any{"code": "own.note", "message": "n"}},
	}}
	w := acm(t, "a", p)
	opened(t, w)
	d := w.evaluate(request(2)).GetDecisions()[0]
	require.Equal(t, acmv1.Verdict_VERDICT_DEFER, d.GetVerdict())
	require.Equal(t, "quorum.majority", d.GetReasons()[0].GetCode())
	require.Equal(t, map[string]any{"up": 1.0, "pods": []any{"etcd-2"}, acmv1.DetailAwaitsAction: true}, d.GetReasons()[0].GetDetails().AsMap())
	require.Equal(t, 7500*time.Millisecond, d.GetRetryAfter().AsDuration())
	require.Equal(t, "leader.transfer", d.GetNeeds()[0].GetAction())
	require.Equal(t, "own.note", d.GetWarnings()[0].GetCode())
	require.Nil(t, d.GetExpiresAfter())
}

func TestTheSameRequestTwiceTakesOneSlotAndALostAnswerFreesIt(t *testing.T) {
	w := acm(t, "a", approving())
	opened(t, w)
	two := request(2)
	two.Instances = []*acmv1.Instance{waiting(1), waiting(2)}
	first := w.evaluate(two)
	require.Len(t, first.GetDecisions(), 2)
	again := w.evaluate(two)
	require.Len(t, again.GetDecisions(), 2)
	for i, d := range again.GetDecisions() {
		require.Equal(t, first.GetDecisions()[i].GetPod(), d.GetPod())
		require.Equal(t, first.GetDecisions()[i].GetVerdict(), d.GetVerdict())
	}
	approved := first.GetDecisions()[0]
	require.Equal(t, acmv1.Verdict_VERDICT_APPROVE, approved.GetVerdict())
	require.Equal(t, "cap.full", first.GetDecisions()[1].GetReasons()[0].GetCode(), "one slot, and it is taken")
	require.Len(t, w.reservations(), 1)

	// The answer never arrived: the next request does not hold it, so its slot is free for the other pod.
	next := request(3)
	next.Instances = []*acmv1.Instance{waiting(2)}
	if approved.GetPod() == "etcd-2" {
		next.Instances = []*acmv1.Instance{waiting(1)}
	}
	v, _ := verdictOf(t, w.evaluate(next))
	require.Equal(t, "approve", v)
	require.Len(t, w.reservations(), 1)
}

func (w *world) reservations() []*acmv1.Reservation {
	w.t.Helper()
	r, err := w.inspect.GetApplication(w.t.Context(), &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
	require.NoError(w.t, err)
	return r.GetReservations()
}

func TestInspectionHasAllShardsOrNone(t *testing.T) {
	w := acm(t, "a", approving())
	w.evaluate(request(1))
	shown := func(count int) int {
		shards := map[string]*facts.Shard{}
		for i := range count {
			shards[strconv.Itoa(i)] = &facts.Shard{Replicas: []string{"etcd-0"}}
		}
		w.source("etcd").Apply(facts.Changes{Reports: []facts.Report{{Collector: "x", OK: true, AsOf: 1, Facts: &facts.Facts{Shards: shards}}}})
		r, err := w.inspect.GetApplication(t.Context(), &acmv1.GetApplicationRequest{Application: request(0).GetApplication()})
		require.NoError(t, err)
		return len(r.GetFacts().GetFields()["shards"].GetStructValue().GetFields())
	}
	require.Equal(t, maxInspectedShards, shown(maxInspectedShards))
	require.Zero(t, shown(maxInspectedShards+1))
}

func TestCallsBeforeEverythingIsLoadedAreUnavailableAndHealthSaysSo(t *testing.T) {
	w := acm(t, "a", approving())
	w.ready.Store(false)
	_, err := w.acm.Evaluate(t.Context(), request(1))
	require.Equal(t, codes.Unavailable, status.Code(err))
	stream, err := w.acm.Watch(t.Context(), &acmv1.WatchRequest{Application: request(1).GetApplication()})
	require.NoError(t, err)
	_, err = stream.Recv()
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.Empty(t, w.server.applicationsSnapshot(), "no collector starts before anything can be decided")

	check := healthpb.NewHealthClient(w.conn)
	for _, service := range []string{"", "acm.v1.ClusterManagerService", "acm.v1.InspectService"} {
		h, err := check.Check(t.Context(), &healthpb.HealthCheckRequest{Service: service})
		require.NoError(t, err)
		require.Equal(t, healthpb.HealthCheckResponse_NOT_SERVING, h.GetStatus())
	}
	w.ready.Store(true)
	w.health.SetServing(true)
	for _, service := range []string{"", "acm.v1.ClusterManagerService", "acm.v1.InspectService"} {
		h, err := check.Check(t.Context(), &healthpb.HealthCheckRequest{Service: service})
		require.NoError(t, err)
		require.Equal(t, healthpb.HealthCheckResponse_SERVING, h.GetStatus())
	}
	w.evaluate(request(1))
}

func TestAfterStopNothingIsAnsweredAndCollectorsEnd(t *testing.T) {
	w := acm(t, "a", approving())
	w.evaluate(request(1))
	s := w.server
	w.stop()
	require.True(t, w.source("etcd").closed.Load(), "collectors end")
	_, err := s.Evaluate(t.Context(), request(2))
	require.Equal(t, codes.Unavailable, status.Code(err))
}

func TestWhatWasBegunIsAnsweredWhileNobodyElseIsLetIn(t *testing.T) {
	p := approving()
	w := acm(t, "a", p)
	opened(t, w)
	begun, end := make(chan struct{}), make(chan struct{})
	p.gate = func(context.Context) { close(begun); <-end }
	answer := make(chan *acmv1.EvaluateResponse, 1)
	go func() {
		r, err := w.acm.Evaluate(t.Context(), request(2))
		if err != nil {
			t.Error(err)
		}
		answer <- r
	}()
	<-begun
	notifications, ended := watch(t, w)
	w.server.Drain()
	require.Equal(t, codes.Unavailable, status.Code(<-ended))
	_, err := w.acm.Evaluate(t.Context(), request(3))
	require.Equal(t, codes.Unavailable, status.Code(err))
	close(end)
	v, _ := verdictOf(t, <-answer)
	require.Equal(t, "approve", v)
	require.Empty(t, notifications)
}

func TestEveryWayOfNotDecidingHasACodeOfItsOwnAndNeverApproves(t *testing.T) {
	yes := func() *policy { return approving() }
	cases := map[string]struct {
		policies contract.Policies
		change   func(*acmv1.EvaluateRequest)
		want     string
	}{
		"no opinion":    {policies: &policy{}, want: decision.CodePolicyNoApproval},
		"no bundle":     {policies: missing(decision.CodeBundleMissing), want: decision.CodeBundleMissing},
		"bad bundle":    {policies: missing(decision.CodeBundleInvalid), want: decision.CodeBundleInvalid},
		"undefined":     {policies: failing(decision.CodePolicyUndefined), want: decision.CodePolicyUndefined},
		"conflict":      {policies: failing(decision.CodePolicyConflict), want: decision.CodePolicyConflict},
		"built-in":      {policies: failing(decision.CodePolicyError), want: decision.CodePolicyError},
		"timeout":       {policies: failing(decision.CodePolicyTimeout), want: decision.CodePolicyTimeout},
		"not a reason":  {policies: &policy{outcome: decision.Outcome{Defer: []any{"text"}, Approve: true}}, want: decision.CodePolicyMalformed},
		"not a boolean": {policies: &policy{outcome: decision.Outcome{Approve: "yes"}}, want: decision.CodePolicyMalformed},
		"no session":    {policies: yes(), change: func(r *acmv1.EvaluateRequest) { r.Session = nil }, want: decision.CodeACMMalformed},
		"unknown type":  {policies: yes(), change: func(r *acmv1.EvaluateRequest) { r.Instances[0].Type = 99 }, want: decision.CodeACMMalformed},
		"unknown stage": {policies: yes(), change: func(r *acmv1.EvaluateRequest) { r.Instances[0].Stage = 0 }, want: decision.CodeACMMalformed},
		"no maximum":    {policies: yes(), change: func(r *acmv1.EvaluateRequest) { r.ApplicationMaxUnavailable = 0 }, want: decision.CodeACMMalformed},
		"unknown set":   {policies: yes(), change: func(r *acmv1.EvaluateRequest) { r.Instances[0].Set = "x" }, want: decision.CodeACMMalformed},
	}
	seen := map[string]bool{}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := acm(t, "a", approving(), func(o *Options) { o.Policies = c.policies })
			opened(t, w)
			r := request(2)
			if c.change != nil {
				c.change(r)
			}
			v, code := verdictOf(t, w.evaluate(r))
			require.Equal(t, "defer", v)
			require.Equal(t, c.want, code)
			seen[code] = true
		})
	}
	require.Len(t, seen, 9)
}

// missing has no bundle.
type missing string

func (m missing) Policy(string) (contract.Policy, *decision.SystemError) {
	return nil, &decision.SystemError{Code: string(m), Message: "none"}
}

func failing(code string) *policy {
	return &policy{outcome: decision.Outcome{Approve: true, Err: &decision.SystemError{Code: code, Message: "m"}}}
}

func TestARequestWithoutAnApplicationIsAnError(t *testing.T) {
	w := acm(t, "a", approving())
	_, err := w.acm.Evaluate(t.Context(), &acmv1.EvaluateRequest{})
	require.Equal(t, codes.InvalidArgument, status.Code(err))
}

func TestAPanicCostsOneAnswerAndNotTheProcess(t *testing.T) {
	p := approving()
	p.gate = func(context.Context) { panic("oops") }
	w := acm(t, "a", p)
	opened(t, w)
	_, err := w.acm.Evaluate(t.Context(), request(2))
	require.Equal(t, codes.Internal, status.Code(err))
	p.gate = nil
	v, _ := verdictOf(t, w.evaluate(request(3)))
	require.Equal(t, "approve", v)
}

func TestAPanicEndsAStreamAndNotTheProcess(t *testing.T) {
	w := acm(t, "a", approving(), func(o *Options) { o.BundleStatus = func(string) (string, string) { panic("oops") } })
	stream, err := w.acm.Watch(t.Context(), &acmv1.WatchRequest{Application: request(0).GetApplication()})
	require.NoError(t, err)
	_, err = stream.Recv()
	require.Equal(t, codes.Internal, status.Code(err))
}

func TestTheAnswerComesBeforeTheCallersDeadline(t *testing.T) {
	p := approving()
	var until time.Time
	p.gate = func(ctx context.Context) { until, _ = ctx.Deadline() }
	w := acm(t, "a", p)
	opened(t, w)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := w.server.Evaluate(ctx, request(2))
	require.NoError(t, err)
	deadline, _ := ctx.Deadline()
	require.Equal(t, deadline.Add(-answerMargin), until)
}

func watch(t *testing.T, w *world) (<-chan *acmv1.WatchResponse, <-chan error) {
	t.Helper()
	stream, err := w.acm.Watch(t.Context(), &acmv1.WatchRequest{Application: request(0).GetApplication()})
	require.NoError(t, err)
	first, err := stream.Recv()
	require.NoError(t, err)
	require.Empty(t, first.GetCause(), "it is no notification")
	notifications, ended := make(chan *acmv1.WatchResponse, 10), make(chan error, 1)
	go func() {
		for {
			n, err := stream.Recv()
			if err != nil {
				ended <- err
				return
			}
			notifications <- n
		}
	}()
	return notifications, ended
}

func next(t *testing.T, notifications <-chan *acmv1.WatchResponse) *acmv1.WatchResponse {
	t.Helper()
	return wait.Receive(t, "a notification", notifications)
}

func TestNewFactsAndNewBundlesNotifyWhoeverWaits(t *testing.T) {
	w := acm(t, "a", &policy{})
	notifications, ended := watch(t, w)
	opened(t, w)
	v, _ := verdictOf(t, w.evaluate(request(2)))
	require.Equal(t, "defer", v)
	w.source("etcd").Apply(facts.Changes{At: decision.Unix(start), Pods: map[string]*facts.Pod{"etcd-2": nil}})
	require.Equal(t, evaluator.CauseFacts, next(t, notifications).GetCause())
	w.server.BundleChanged("other")
	w.server.BundleChanged("test")
	require.Equal(t, evaluator.CauseBundle, next(t, notifications).GetCause())
	w.stop()
	require.Equal(t, codes.Unavailable, status.Code(<-ended))
	require.Empty(t, notifications)
}

func TestAWatcherThatComesAfterNewFactsIsStillNotified(t *testing.T) {
	w := acm(t, "a", &policy{})
	opened(t, w)
	w.evaluate(request(2))
	w.source("etcd").Apply(facts.Changes{At: decision.Unix(start), Pods: map[string]*facts.Pod{"etcd-2": nil}})
	notifications, _ := watch(t, w)
	require.Equal(t, evaluator.CauseFacts, next(t, notifications).GetCause())
}

// The problem is told with every answer, and where nothing is asked, by the stream.
func TestWhyANewBundleIsRefusedIsToldWhetherOrNotAnythingIsAsked(t *testing.T) {
	var problem atomic.Value
	problem.Store("test/policy.rego:3: oops")
	w := acm(t, "a", approving(), func(o *Options) {
		o.BundleStatus = func(policy string) (string, string) {
			if policy != "test" {
				return "other-1", ""
			}
			return "test-1", problem.Load().(string)
		}
	})
	stream, err := w.acm.Watch(t.Context(), &acmv1.WatchRequest{Application: request(0).GetApplication()})
	require.NoError(t, err)
	told := func(cause string) string {
		t.Helper()
		r, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, cause, r.GetCause())
		require.NotNil(t, r.BundleError, "all well is something else than nothing said")
		return r.GetBundleError()
	}
	require.Equal(t, "test/policy.rego:3: oops", told(""))
	problem.Store("")
	w.server.BundleChanged("other")
	w.server.BundleChanged("test")
	require.Empty(t, told(evaluator.CauseBundle))
	require.Empty(t, w.server.applicationsSnapshot(), "an application that nobody asks about has no collectors")

	require.Empty(t, w.evaluate(request(1)).GetBundleError())
	problem.Store("test/policy.rego:4: " + strings.Repeat("ä", acmv1.MaxBundleError))
	w.server.BundleChanged("test")
	for _, said := range []string{told(evaluator.CauseBundle), w.evaluate(request(2)).GetBundleError()} {
		require.LessOrEqual(t, len(said), acmv1.MaxBundleError)
		require.True(t, utf8.ValidString(said))
		require.Regexp(t, `^test/policy.rego:4: ä+\.\.\.$`, said)
	}
	another := request(1)
	another.Application.Name, another.Application.Policy = "kafka", "other"
	require.Empty(t, w.evaluate(another).GetBundleError(), "it is not this one's")
}

func TestManyApplicationsAtOnceDoNotDisturbEachOther(t *testing.T) {
	w := acm(t, "a", approving())
	failed := make(chan error, 50)
	for i := range 50 {
		go func() {
			r := request(1)
			r.Application.Name = fmt.Sprintf("app-%d", i%10)
			r.Session.Id = fmt.Sprintf("s-%d", i)
			_, err := w.acm.Evaluate(t.Context(), r)
			failed <- err
		}()
	}
	for range 50 {
		require.NoError(t, <-failed)
	}
	require.Len(t, w.server.applicationsSnapshot(), 10)
}

// Who watches hears of the change at once. An answer that comes after it must not take that back.
func TestAnAnswerTellsOfTheBundleAsItIsThen(t *testing.T) {
	var problem atomic.Pointer[string]
	problem.Store(new("policy.rego:3: oops"))
	p := approving()
	w := acm(t, "a", p, func(o *Options) {
		o.BundleStatus = func(string) (string, string) { return "test-1", *problem.Load() }
	})
	opened(t, w)
	p.gate = func(context.Context) { problem.Store(new("")) }
	require.Empty(t, w.evaluate(request(2)).GetBundleError())
}
