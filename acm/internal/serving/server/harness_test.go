package server

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr/testr"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

var start = time.Unix(1764547200, 0)

// source is an application's facts without collectors.
type source struct {
	*facts.Store
	refreshed atomic.Int32
	closed    atomic.Bool
}

func (*source) Configure(contract.Manifest) {}
func (s *source) KeepFresh(time.Time)       {}
func (s *source) Refresh()                  { s.refreshed.Add(1) }

// policy says the same to everybody, once it is let.
type policy struct {
	outcome decision.Outcome
	gate    func(ctx context.Context)
	hear    func(*decision.Question)
}

func (*policy) Revision() string                                         { return "test-1" }
func (*policy) Manifest() contract.Manifest                              { return contract.Manifest{} }
func (*policy) Options(decision.OptionsKey) *decision.Options            { return &decision.Options{} }
func (p *policy) Policy(string) (contract.Policy, *decision.SystemError) { return p, nil }
func (p *policy) Evaluate(ctx context.Context, q *decision.Question, _ *facts.Snapshot) decision.Outcome {
	if p.hear != nil {
		p.hear(q)
	}
	if p.gate != nil {
		p.gate(ctx)
	}
	return p.outcome
}
func (*policy) Parameters(context.Context, *decision.Question, *facts.Snapshot) (any, *decision.SystemError) {
	return map[string]any{"note": "go"}, nil
}

type ignore struct{}

func (ignore) Decided(contract.Entry) {}

// world is one ACM process with what it works on.
type world struct {
	t       *testing.T
	server  *Server
	health  *Health
	clock   *clocktesting.FakeClock
	policy  *policy
	sources sync.Map // name of the application -> *source
	ready   atomic.Bool
	conn    *grpc.ClientConn
	acm     acmv1.ClusterManagerServiceClient
	inspect acmv1.InspectServiceClient
	stop    func()
}

func approving() *policy { return &policy{outcome: decision.Outcome{Approve: true}} }

// acm starts a process.
func acm(t *testing.T, identity string, p *policy, change ...func(*Options)) *world {
	t.Helper()
	w := &world{t: t, clock: clocktesting.NewFakeClock(start), policy: p}
	w.ready.Store(true)
	var ids atomic.Int32
	o := Options{
		Policies: p, BundleStatus: func(string) (string, string) { return "test-1", "test/policy.rego:3: oops" },
		Facts: func(a decision.ApplicationRef, published func(*facts.Snapshot)) (contract.Facts, func()) {
			s := &source{Store: facts.NewStore(published)}
			w.sources.Store(a.Name, s)
			return s, func() { s.closed.Store(true) }
		},
		Clock: w.clock, Log: testr.New(t), Decisions: ignore{},
		NewID: func() string { return fmt.Sprintf("%s-d%d", identity, ids.Add(1)) }, Ready: w.ready.Load,
	}
	for _, c := range change {
		c(&o)
	}
	w.server = New(o)
	g, health := GRPC(w.server)
	w.health = health
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- g.Serve(listener) }()
	w.conn, err = grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	w.acm, w.inspect = acmv1.NewClusterManagerServiceClient(w.conn), acmv1.NewInspectServiceClient(w.conn)
	w.stop = sync.OnceFunc(func() {
		w.server.Stop()
		g.GracefulStop()
		require.NoError(t, <-served)
		require.NoError(t, w.conn.Close())
	})
	t.Cleanup(w.stop)
	return w
}

// source is the facts of an application; it must have been asked about.
func (w *world) source(name string) *source {
	w.t.Helper()
	s, ok := w.sources.Load(name)
	require.True(w.t, ok)
	return s.(*source)
}

func (w *world) evaluate(r *acmv1.EvaluateRequest) *acmv1.EvaluateResponse {
	w.t.Helper()
	out, err := w.acm.Evaluate(w.t.Context(), r)
	require.NoError(w.t, err)
	return out
}

// request is one waiting deployment of etcd-1, from a leader that need not wait.
func request(number uint64) *acmv1.EvaluateRequest {
	return &acmv1.EvaluateRequest{
		Application:   &acmv1.Application{Namespace: "default", Name: "etcd", Policy: "test"},
		Session:       &acmv1.Session{Id: "s-1", Term: 1, Age: durationpb.New(time.Hour)},
		RequestNumber: number,
		Sets: []*acmv1.PodSet{{Name: "etcd", MaxUnavailable: 1, Revision: "r2",
			Wanted: []*acmv1.IndexRange{{First: 0, Last: 2}}, EverAvailable: []*acmv1.IndexRange{{First: 0, Last: 2}}}},
		ApplicationMaxUnavailable: 1,
		Operations:                []*acmv1.OperationSummary{{Name: "op-1", Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Total: 1, Waiting: 1}},
		Instances:                 []*acmv1.Instance{waiting(1)},
	}
}

func waiting(index int32) *acmv1.Instance {
	return &acmv1.Instance{
		Operation: "op-1", Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Stage: acmv1.Stage_STAGE_REMOVE,
		State: acmv1.InstanceState_INSTANCE_STATE_WAITING, Set: "etcd", Pod: fmt.Sprintf("etcd-%d", index), Index: index,
		RevisionFrom: "r1", RevisionTo: "r2", WaitingSince: timestamppb.New(start.Add(-time.Minute)), Key: "k",
	}
}

// available publishes three pods that are all well.
func (w *world) available() {
	rows := map[string]*facts.Pod{}
	for i := range 3 {
		rows[fmt.Sprintf("etcd-%d", i)] = &facts.Pod{Set: "etcd", Index: i, Phase: "Running", Ready: true, Available: true}
	}
	w.source("etcd").Apply(facts.Changes{At: decision.Unix(start) - 3600, Pods: rows})
}

var _ clock.WithTicker = (*clocktesting.FakeClock)(nil)
