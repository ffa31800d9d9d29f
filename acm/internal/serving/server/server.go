package server

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/deciding/decisioncache"
	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/serving/peers"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// answerMargin is the part of a caller's deadline that is reserved for sending the response.
const answerMargin = 100 * time.Millisecond

// OpenFacts begins to collect the facts of an application. published is called after each publication, and never
// before OpenFacts returned or after stop did.
type OpenFacts func(a decision.ApplicationRef, published func(*facts.Snapshot)) (source contract.Facts, stop func())

// Options of a Server. Log, Mask, Candidate, Peers, Teams and Access are optional. Zero durations mean the defaults.
type Options struct {
	Policies contract.Policies
	Teams    Teams
	// BundleStatus returns the revision in force of a bundle, and what is wrong with its newest content.
	BundleStatus func(policy string) (revision, problem string)
	Facts        OpenFacts
	Clock        clock.WithTicker
	Log          logr.Logger
	// Decisions receives every decision, for example for the decision log.
	Decisions contract.Log
	// Mask lists the facts that explanations leave out.
	Mask  decisionlog.Mask
	NewID func() string
	// Ready reports whether bundles and caches are loaded. Before that, admitCall rejects calls with Unavailable.
	Ready func() bool
	// Candidate returns how the candidate bundle compares for an application. Without a candidate it is nil, or returns nil.
	Candidate func(decision.ApplicationRef) *acmv1.Candidate
	// Peers are the other replicas; nil: there are none.
	Peers *peers.Set
	// Access says who may ask about what; nil: everybody who can connect.
	Access       Access
	ExpiresAfter time.Duration
	BatchTimeout time.Duration
	// DrainUnseenAfter is as in evaluator.Deps.
	DrainUnseenAfter time.Duration
}

// Access decides which applications a client may read or evaluate.
type Access interface {
	// Check returns nil if one of a certificate's names may read the namespace. With evaluate, that name must not be read-only.
	// The error names the client and the namespace, and says what to change.
	Check(names []string, cluster, namespace string, evaluate bool) error
}

// Server is both services of acm.v1. Safe for concurrent use.
type Server struct {
	acmv1.UnimplementedClusterManagerServiceServer
	acmv1.UnimplementedInspectServiceServer

	o           Options
	log         contract.Log
	subscribers *subscribers
	recent      *decisioncache.Decisions
	metrics     *metrics
	// stopping is done after Drain: streams end, and new calls are refused.
	stopping context.Context //nolint:containedctx // it lasts as long as the server
	drain    context.CancelFunc
	running  sync.WaitGroup

	mu           sync.Mutex
	applications map[applicationKey]*application
	hubs         map[applicationKey]*hub
	// hubsInCluster counts the hubs by the cluster in their key.
	hubsInCluster map[string]int
}

// New creates a server. Stop ends it.
func New(o Options) *Server {
	o = withDefaults(o)
	s := &Server{o: o, subscribers: &subscribers{}, applications: map[applicationKey]*application{}, hubs: map[applicationKey]*hub{}, hubsInCluster: map[string]int{}}
	s.metrics = newMetrics(s)
	s.recent = decisioncache.New(o.Mask, decisioncache.MaxBytes)
	s.log = decisionlog.Tee{s.recent, o.Decisions, s.subscribers, s.metrics}
	s.stopping, s.drain = context.WithCancel(context.Background())
	ticker := o.Clock.NewTicker(retireEvery)
	s.running.Go(func() { s.runRetireLoop(ticker) })
	return s
}

func withDefaults(o Options) Options {
	o.ExpiresAfter = cmp.Or(o.ExpiresAfter, evaluator.DefaultExpiresAfter)
	o.BatchTimeout = cmp.Or(o.BatchTimeout, evaluator.DefaultBatchTimeout)
	return o
}

// Metrics returns the server's metrics, for a registry.
func (s *Server) Metrics() prometheus.Collector { return s.metrics }

// Drain ends all streams and refuses new calls. Calls under way are still answered.
func (s *Server) Drain() { s.drain() }

// Stop drains the server and stops all collectors.
func (s *Server) Stop() {
	s.drain()
	s.running.Wait()
	for _, a := range s.applicationsSnapshot() {
		a.stop()
	}
}

// BundleChanged notifies the applications of a bundle, also those that are only watched.
// It is the bundle manager's callback.
func (s *Server) BundleChanged(name string) {
	s.notifyBundleChanged(func(_, policy string) bool { return policy == name })
}

// notifyBundleChanged notifies the applications whose namespace and policy match, including those that are only watched.
func (s *Server) notifyBundleChanged(matches func(namespace, policy string) bool) {
	applications := s.applicationsSnapshot()
	for _, a := range applications {
		ref, _ := a.refAndLastRequest()
		if matches(ref.Namespace, ref.Policy) {
			a.evaluator.BundleChanged()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for k, h := range s.hubs {
		onlyWatched := applications[k] == nil
		if onlyWatched && h.hasWatcherOf(func(policy string) bool { return matches(k.namespace, policy) }) {
			h.notifyWatchers(evaluator.CauseBundle)
		}
	}
}

// Evaluate answers every instance that waits. Every failure is a defer with a code, except these:
//
//   - Unavailable: the server is still loading, or is stopping.
//   - InvalidArgument: the request names no application, or has a name that Kubernetes would not take.
//   - PermissionDenied: the client may not ask about the application.
func (s *Server) Evaluate(ctx context.Context, r *acmv1.EvaluateRequest) (*acmv1.EvaluateResponse, error) {
	if err := s.admitCall(ctx, r.GetApplication(), true); err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-answerMargin))
		defer cancel()
	}
	state := StateOf(r)
	a := s.applicationForRequest(state)
	a.recordRequest(state.Application, s.o.Clock.Now())
	answer := a.evaluator.Evaluate(ctx, state)
	a.state.Store(state)
	// Read last: the bundle may have changed meanwhile, and the answer must not contradict the stream.
	_, problem := s.bundleStatus(state.Application)
	return ResponseOf(answer, problem), nil
}

// admitCall returns an error if the server is loading or stopping, a name is invalid, or the client lacks access to the application.
// evaluate is true for calls that only operators may make.
func (s *Server) admitCall(ctx context.Context, a *acmv1.Application, evaluate bool) error {
	if !s.o.Ready() {
		return status.Error(codes.Unavailable, "bundles and caches are not loaded yet")
	}
	if s.stopping.Err() != nil {
		return errStopping
	}
	if err := checkNames(a); err != nil {
		return err
	}
	return s.checkAccess(clientNames(ctx), a.GetCluster(), a.GetNamespace(), evaluate)
}

// errStopping makes the caller try another replica.
var errStopping = status.Error(codes.Unavailable, "the ACM is stopping")

// Watch streams the bundle's status, then the notifications of all replicas, until the caller leaves or the server stops.
func (s *Server) Watch(r *acmv1.WatchRequest, stream acmv1.ClusterManagerService_WatchServer) error {
	if err := s.admitCall(stream.Context(), r.GetApplication(), false); err != nil {
		return err
	}
	ref := applicationOf(r.GetApplication())
	forwarded := peers.Forwarded(stream.Context())
	// A peer also forwards the streams of read-only clients, so a forwarded stream never counts as an operator's.
	isOperator := !forwarded && s.checkAccess(clientNames(stream.Context()), ref.Cluster, ref.Namespace, true) == nil
	// A read-only client must not make previews wait, here or at the peers.
	r.ReportsForPreview = r.GetReportsForPreview() && (isOperator || forwarded)
	notifications, leave := s.addWatcher(ref, isOperator, r.GetReportsForPreview())
	defer leave()
	send := func(cause string) error {
		_, problem := s.bundleStatus(ref)
		return stream.Send(&acmv1.WatchResponse{Cause: cause, BundleError: proto.String(acmv1.CutBundleError(problem))})
	}
	// The first message tells the caller that it is subscribed.
	if err := send(""); err != nil {
		return err
	}
	remote := s.notificationsOfPeers(stream.Context(), r)
	for {
		var cause string
		select {
		case <-stream.Context().Done():
			return status.FromContextError(stream.Context().Err()).Err()
		case <-s.stopping.Done():
			return errStopping
		case cause = <-notifications:
		case n := <-remote:
			cause = n.GetCause()
		}
		if cause == "" { // the first message of a peer's stream
			continue
		}
		if err := send(cause); err != nil {
			return err
		}
	}
}
