package server

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/peers"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxInspectedShards is up to how many shards GetApplication sends. More would not fit into a message, and a part would pass for all.
const maxInspectedShards = 10_000

// ListApplications returns the requested applications of all replicas that the client may ask about, sorted by namespace, name and cluster.
func (s *Server) ListApplications(ctx context.Context, r *acmv1.ListApplicationsRequest) (*acmv1.ListApplicationsResponse, error) {
	if err := s.admitPeer(ctx); err != nil {
		return nil, err
	}
	out := &acmv1.ListApplicationsResponse{}
	for _, at := range s.locateApplications(ctx, keyOf(applicationOf(r.GetApplication()))) {
		out.Applications = append(out.Applications, at.status)
	}
	slices.SortFunc(out.Applications, func(x, y *acmv1.ApplicationStatus) int {
		a, b := x.GetApplication(), y.GetApplication()
		return cmp.Or(
			cmp.Compare(a.GetNamespace(), b.GetNamespace()),
			cmp.Compare(a.GetName(), b.GetName()),
			cmp.Compare(a.GetCluster(), b.GetCluster()),
		)
	})
	return out, nil
}

// statusOf returns the status of one of this replica's applications.
func (s *Server) statusOf(ref decision.ApplicationRef, lastRequest time.Time) *acmv1.ApplicationStatus {
	revision, problem := s.bundleStatus(ref)
	return &acmv1.ApplicationStatus{
		Application: applicationToProto(ref), BundleRevision: revision, BundleError: toValidUTF8(problem), LastEvaluate: timestampOrNil(lastRequest),
	}
}

func applicationToProto(a decision.ApplicationRef) *acmv1.Application {
	return &acmv1.Application{Cluster: a.Cluster, Namespace: a.Namespace, Name: a.Name, Policy: a.Policy}
}

// GetApplication returns the facts, collectors and approvals of one application, from the replica that evaluates it. It returns
// NotFound if no operator has named the application.
func (s *Server) GetApplication(ctx context.Context, r *acmv1.GetApplicationRequest) (*acmv1.GetApplicationResponse, error) {
	if err := checkNames(r.GetApplication()); err != nil {
		return nil, err
	}
	k := keyOf(applicationOf(r.GetApplication()))
	if err := s.checkAccess(clientNames(ctx), k.cluster, k.namespace, false); err != nil {
		return nil, err
	}
	at, known := s.locateApplications(ctx, k)[k]
	if at.peer != nil {
		return acmv1.NewInspectServiceClient(at.peer).GetApplication(peers.Forward(ctx), r)
	}
	s.mu.Lock()
	a := s.applications[k]
	s.mu.Unlock()
	if a == nil && known {
		a = s.startWatchedApplication(ctx, applicationOf(at.status.GetApplication()))
	}
	if a == nil {
		return nil, status.Error(codes.NotFound, "no operator has asked this ACM about the application; check its cluster, namespace and name")
	}
	seen, err := a.evaluator.Inspect(ctx)
	if err != nil {
		return nil, status.FromContextError(err).Err()
	}
	out := &acmv1.GetApplicationResponse{Status: s.statusOf(a.refAndLastRequest())}
	shown := seen.Facts
	if shown.Shards().Len() > maxInspectedShards {
		shown = shown.WithoutShards()
	}
	out.Facts, err = structViaJSON(shown)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "writing the facts: %v", err)
	}
	for name, c := range seen.Facts.Collectors() {
		ok, why := c.Status()
		collector := &acmv1.CollectorStatus{Name: name, Ok: ok, Error: toValidUTF8(why)}
		if c.AsOf > 0 {
			collector.AsOf = timestampOrNil(time.UnixMicro(int64(c.AsOf * 1e6)))
		}
		out.Collectors = append(out.Collectors, collector)
	}
	sort.Slice(out.Collectors, func(i, j int) bool { return out.Collectors[i].Name < out.Collectors[j].Name })
	for _, res := range seen.Reservations {
		out.Reservations = append(out.Reservations, &acmv1.Reservation{
			DecisionId: res.DecisionID, Operation: res.Operation, Pod: res.Pod,
			Stage: acmv1.StageOf(string(res.Stage)), ExpiresAt: timestampOrNil(res.ExpiresAt),
		})
	}
	for _, c := range seen.Changes {
		change := &acmv1.FactChange{Time: timestampOrNil(time.UnixMicro(int64(c.At * 1e6))), Subject: toValidUTF8(c.Subject)}
		for _, difference := range c.Differences() {
			change.Differences = append(change.Differences, toValidUTF8(difference))
		}
		out.Changes = append(out.Changes, change)
	}
	if s.o.Candidate != nil {
		ref, _ := a.refAndLastRequest()
		out.Candidate = s.o.Candidate(ref)
	}
	return out, nil
}

// WatchDecisions streams the decisions of all replicas, for the applications that the client may ask about.
// Previews are left out. A slow reader misses decisions.
func (s *Server) WatchDecisions(r *acmv1.WatchDecisionsRequest, stream acmv1.InspectService_WatchDecisionsServer) error {
	if err := s.admitPeer(stream.Context()); err != nil {
		return err
	}
	names := clientNames(stream.Context())
	one := r.GetApplication()
	if one.GetName() != "" {
		if err := checkNames(one); err != nil {
			return err
		}
		if err := s.checkAccess(names, one.GetCluster(), one.GetNamespace(), false); err != nil {
			return err
		}
	}
	entries := s.subscribers.addSubscriber()
	defer s.subscribers.removeSubscriber(entries)
	if err := stream.SendHeader(nil); err != nil {
		return err
	}
	remote := s.decisionsOfPeers(stream.Context(), r)
	for {
		var next *acmv1.WatchDecisionsResponse
		select {
		case <-stream.Context().Done():
			return status.FromContextError(stream.Context().Err()).Err()
		case <-s.stopping.Done():
			return errStopping
		case next = <-remote:
		case e := <-entries:
			if e.Preview || !matchesApplication(e, r.GetApplication()) {
				continue
			}
			next = &acmv1.WatchDecisionsResponse{Time: timestampOrNil(e.Time), Application: applicationToProto(e.Application), Decision: decisionOf(&e.Decision)}
		}
		if s.checkAccess(names, next.GetApplication().GetCluster(), next.GetApplication().GetNamespace(), false) != nil {
			continue
		}
		if err := stream.Send(next); err != nil {
			return err
		}
	}
}

// matchesApplication reports whether the entry is about the application. An application without a name matches all entries.
func matchesApplication(e contract.Entry, a *acmv1.Application) bool {
	return a.GetName() == "" || keyOf(e.Application) == keyOf(applicationOf(a))
}

// startWatchedApplication starts the collectors of an application that its operator only watches, and waits up to stateWait for their
// first facts. It returns nil unless ref has the operator's policy.
func (s *Server) startWatchedApplication(ctx context.Context, ref decision.ApplicationRef) *application {
	a, own := s.applicationForPreview(ref, false)
	if !own {
		return nil
	}
	a.evaluator.ReconfigureCollectors(ref.Policy)
	policy, fault := s.PoliciesIn(ref.Namespace).Policy(ref.Policy)
	if fault != nil {
		return a
	}
	_ = wait.PollUntilContextTimeout(ctx, statePoll, stateWait, true, func(context.Context) (bool, error) { //nolint:errcheck // the answer says what is missing
		for name := range policy.Manifest().Collectors {
			if a.facts.Snapshot().Collectors()[name] == nil {
				return false, nil
			}
		}
		return true, nil
	})
	return a
}
