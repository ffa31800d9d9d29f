package acm

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/testr"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wait"
)

var etcd = types.NamespacedName{Namespace: "default", Name: "etcd"}

// scripted is an ACM whose answers a test writes.
type scripted struct {
	acmv1.UnimplementedClusterManagerServiceServer
	evaluate      func(context.Context, *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error)
	notifications chan *acmv1.WatchResponse
	// watches were begun, and left ones ended by the other side.
	watches, left atomic.Int32
}

func (s *scripted) Evaluate(ctx context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
	return s.evaluate(ctx, r)
}

func (s *scripted) Watch(_ *acmv1.WatchRequest, stream grpc.ServerStreamingServer[acmv1.WatchResponse]) error {
	s.watches.Add(1)
	for {
		select {
		case r, more := <-s.notifications:
			if !more {
				return status.Error(codes.Unavailable, "going away")
			}
			if err := stream.Send(r); err != nil {
				return err
			}
		case <-stream.Context().Done():
			s.left.Add(1)
			return nil
		}
	}
}

func serve(t *testing.T, s acmv1.ClusterManagerServiceServer, options ...grpc.ServerOption) string {
	t.Helper()
	return serveAt(t, "127.0.0.1:0", s, options...).address
}

// replica is one process of an ACM.
type replica struct {
	*grpc.Server
	address string
}

func serveAt(t *testing.T, address string, s acmv1.ClusterManagerServiceServer, options ...grpc.ServerOption) replica {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	require.NoError(t, err)
	return serveOn(t, listener, s, options...)
}

// serveInMemory serves without a socket, so that the time of a synctest bubble can pass.
func serveInMemory(t *testing.T, s acmv1.ClusterManagerServiceServer) *bufconn.Listener {
	listener := bufconn.Listen(64 << 10)
	serveOn(t, listener, s)
	return listener
}

func serveOn(t *testing.T, listener net.Listener, s acmv1.ClusterManagerServiceServer, options ...grpc.ServerOption) replica {
	server := grpc.NewServer(append(transport.ServerOptions(), options...)...)
	acmv1.RegisterClusterManagerServiceServer(server, s)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	t.Cleanup(func() {
		server.Stop()
		require.NoError(t, <-served)
	})
	return replica{server, listener.Addr().String()}
}

// longTimeout is a client's timeout that no machine is slow enough to reach.
const longTimeout = time.Minute

func newClient(t *testing.T, address string, c clock.WithTicker) *Client {
	t.Helper()
	return newClientWith(t, address, c, Files{}, longTimeout)
}

func newClientWith(t *testing.T, address string, c clock.WithTicker, files Files, timeout time.Duration, options ...grpc.DialOption) *Client {
	t.Helper()
	m, err := metrics.New(nil)
	require.NoError(t, err)
	connections, closeAll, err := Dial(map[string]string{"default": address}, Security{Files: files}, c, testr.New(t), options...)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(func() {
		cancel()
		require.NoError(t, closeAll())
	})
	return New(ctx, Options{Cluster: "c", Connections: connections, Timeout: timeout, Clock: c, Metrics: m})
}

func ask(number uint64) acmrequest.Question {
	return acmrequest.Question{
		Application: etcd, Policy: "etcd", ACM: "default", Session: "s", Number: number,
		State: &acmv1.EvaluateRequest{Session: &acmv1.Session{Term: 3}, Instances: []*acmv1.Instance{{
			Operation: "etcd-0-dep-1", Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Stage: acmv1.Stage_STAGE_REMOVE, Set: "etcd", Pod: "etcd-2", Index: 2,
			State: acmv1.InstanceState_INSTANCE_STATE_WAITING,
		}}},
	}
}

func approve(r *acmv1.EvaluateRequest) *acmv1.EvaluateResponse {
	return &acmv1.EvaluateResponse{SessionId: r.GetSession().GetId(), RequestNumber: r.GetRequestNumber(), Decisions: []*acmv1.Decision{{
		DecisionId: "d", Operation: r.GetInstances()[0].GetOperation(), Pod: r.GetInstances()[0].GetPod(), Stage: r.GetInstances()[0].GetStage(),
		Verdict: acmv1.Verdict_VERDICT_APPROVE, ExpiresAfter: durationpb.New(30 * time.Second),
	}}}
}

// take waits for the answer that Changed announces.
func take(t *testing.T, c *Client) acmrequest.Answer {
	t.Helper()
	require.Equal(t, etcd, wait.Receive(t, "an answer", c.Changed()).Object)
	a, ok := c.Answer(etcd)
	require.True(t, ok)
	_, again := c.Answer(etcd)
	require.False(t, again, "an answer is taken once")
	return a
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestAnApprovalComesBackAsAsked(t *testing.T) {
	var seen *acmv1.EvaluateRequest
	c := newClient(t, serve(t, &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		seen = r
		return approve(r), nil
	}}), clock.RealClock{})
	c.Ask(ask(7))
	a := take(t, c)
	require.Empty(t, a.Failure, a.Message)
	require.Equal(t, []acmrequest.Decision{{
		ID: "d", Operation: "etcd-0-dep-1", Pod: "etcd-2", Stage: v1alpha1.StageRemove, Verdict: acmrequest.Approve, ExpiresAfter: 30 * time.Second,
	}}, a.Decisions)
	require.Equal(t, "c", seen.GetApplication().GetCluster())
	require.Equal(t, acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, seen.GetInstances()[0].GetType())
	require.Equal(t, acmv1.InstanceState_INSTANCE_STATE_WAITING, seen.GetInstances()[0].GetState())
}

func TestNoEndpointIsUnavailable(t *testing.T) {
	c := newClient(t, "127.0.0.1:1", clock.RealClock{})
	c.Ask(ask(1))
	require.Equal(t, acmrequest.CodeUnavailable, take(t, c).Failure)
}

func TestALateApprovalIsDroppedAndNobodyIsKeptWaiting(t *testing.T) {
	asked, release := make(chan struct{}), make(chan struct{})
	clk := clocktesting.NewFakeClock(time.Unix(0, 0))
	c := newClient(t, serve(t, &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		close(asked)
		<-release
		return approve(r), nil
	}}), clk)
	c.Ask(ask(1)) // returns at once: the worker is free
	<-asked
	clk.Step(longTimeout)
	require.Equal(t, acmrequest.CodeTimeout, take(t, c).Failure)
	close(release)
	_, late := c.Answer(etcd)
	require.False(t, late)
}

func TestTheAnswerToAReplacedQuestionIsDropped(t *testing.T) {
	first := make(chan struct{})
	c := newClient(t, serve(t, &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		if r.GetRequestNumber() == 1 {
			<-first
		}
		return approve(r), nil
	}}), clock.RealClock{})
	c.Ask(ask(1))
	c.Ask(ask(2))
	require.EqualValues(t, 2, take(t, c).Number)
	close(first)
	_, more := c.Answer(etcd)
	require.False(t, more)
}

func TestAnAnswerForAnotherQuestionOrWithoutReasonsIsMalformed(t *testing.T) {
	spoil := map[string]func(*acmv1.EvaluateResponse){
		"another number":              func(r *acmv1.EvaluateResponse) { r.RequestNumber++ },
		"another session":             func(r *acmv1.EvaluateResponse) { r.SessionId = "other" },
		"no verdict":                  func(r *acmv1.EvaluateResponse) { r.Decisions[0].Verdict = 0 },
		"an unknown verdict":          func(r *acmv1.EvaluateResponse) { r.Decisions[0].Verdict = 77 },
		"an approval that never ends": func(r *acmv1.EvaluateResponse) { r.Decisions[0].ExpiresAfter = nil },
		"a negative expiry":           func(r *acmv1.EvaluateResponse) { r.Decisions[0].ExpiresAfter = durationpb.New(-time.Second) },
		"no decision id":              func(r *acmv1.EvaluateResponse) { r.Decisions[0].DecisionId = "" },
		"a defer without a reason":    func(r *acmv1.EvaluateResponse) { r.Decisions[0].Verdict = acmv1.Verdict_VERDICT_DEFER },
		"no stage":                    func(r *acmv1.EvaluateResponse) { r.Decisions[0].Stage = 0 },
		"a bad parameter":             func(r *acmv1.EvaluateResponse) { r.Decisions[0].Parameters = map[string]string{"A/b": ""} },
	}
	for name, how := range spoil {
		t.Run(name, func(t *testing.T) {
			c := newClient(t, serve(t, &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
				response := approve(r)
				how(response)
				return response, nil
			}}), clock.RealClock{})
			c.Ask(ask(1))
			a := take(t, c)
			require.Equal(t, acmrequest.CodeMalformed, a.Failure)
			require.Empty(t, a.Decisions)
		})
	}
}

func TestAReplicaThatDoesNotDecideIsFollowedByAnother(t *testing.T) {
	var calls atomic.Int32
	c := newClient(t, serve(t, &scripted{evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		response := approve(r)
		if calls.Add(1) == 1 {
			response.Decisions[0].Verdict = acmv1.Verdict_VERDICT_DEFER
			response.Decisions[0].Reasons = []*acmv1.Reason{{Code: acmrequest.CodeNotDeciding}}
		}
		return response, nil
	}}), clock.RealClock{})
	c.Ask(ask(1))
	require.Equal(t, acmrequest.Approve, take(t, c).Decisions[0].Verdict)
	require.EqualValues(t, 2, calls.Load())
}

func TestAnUnknownACMIsNamedTogetherWithTheKnown(t *testing.T) {
	c := newClient(t, "127.0.0.1:1", clock.RealClock{})
	q := ask(1)
	q.ACM = "other"
	c.Ask(q)
	a := take(t, c)
	require.Equal(t, acmrequest.CodeUnavailable, a.Failure)
	require.Contains(t, a.Message, `no ACM "other" is configured; the operator knows "default"`)
}

func TestHowThePolicyStandsIsHeardWithAnswersAndByItself(t *testing.T) {
	long := "etcd/policy.rego:7: " + strings.Repeat("ä", acmv1.MaxBundleError)
	s := &scripted{notifications: make(chan *acmv1.WatchResponse), evaluate: func(_ context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
		response := approve(r)
		response.BundleError = long
		return response, nil
	}}
	c := newClient(t, serve(t, s), clock.RealClock{})
	c.Ask(ask(1))
	problem := take(t, c).Problem
	require.LessOrEqual(t, len(problem), acmv1.MaxBundleError)
	require.Regexp(t, `^etcd/policy.rego:7: ä+\.\.\.$`, problem)

	c.Follow(etcd, "etcd", "default")
	hear := func(r *acmv1.WatchResponse) (acmrequest.PolicyStatus, bool, bool) {
		s.notifications <- r
		<-c.Changed()
		policyStatus, told := c.PolicyStatus(etcd)
		_, again := c.PolicyStatus(etcd)
		require.False(t, again, "it is taken once")
		return policyStatus, told, c.Notified(etcd)
	}
	policyStatus, told, notified := hear(&acmv1.WatchResponse{BundleError: proto.String("etcd/policy.rego:7: oops")})
	require.Equal(t, acmrequest.PolicyStatus{Policy: "etcd", Problem: "etcd/policy.rego:7: oops"}, policyStatus)
	require.True(t, told)
	require.False(t, notified, "nothing changed")
	policyStatus, told, notified = hear(&acmv1.WatchResponse{Cause: "bundle", BundleError: proto.String("")})
	require.Equal(t, acmrequest.PolicyStatus{Policy: "etcd"}, policyStatus)
	require.True(t, told)
	require.True(t, notified)
	for _, older := range []*acmv1.WatchResponse{{Cause: "facts"}, {}} {
		_, told, notified = hear(older)
		require.False(t, told, "an ACM that says nothing of the policy does not say that it is in order")
		require.True(t, notified)
	}
}

func TestNotificationsArriveAndABrokenStreamIsOpenedAgain(t *testing.T) {
	s := &scripted{notifications: make(chan *acmv1.WatchResponse)}
	c := newClient(t, serve(t, s), clock.RealClock{})
	c.Follow(etcd, "etcd", "default")
	c.Follow(etcd, "etcd", "default")
	s.notifications <- &acmv1.WatchResponse{Cause: "facts"}
	<-c.Changed()
	require.True(t, c.Notified(etcd))
	require.False(t, c.Notified(etcd), "a notification is taken once")
	require.False(t, c.StateWanted(etcd))
	s.notifications <- &acmv1.WatchResponse{Cause: acmv1.CausePreview}
	<-c.Changed()
	require.True(t, c.StateWanted(etcd))
	require.False(t, c.StateWanted(etcd))
	close(s.notifications)
	wait.For(t, "the stream to be opened twice more", func() bool { return s.watches.Load() >= 3 })
	c.Unfollow(etcd)
	require.False(t, c.Notified(etcd))
}
