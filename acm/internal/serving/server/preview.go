package server

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/serving/peers"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// stateMaxAge is the longest pause between the requests of an operator that has work.
	stateMaxAge = 5 * time.Second
	// stateWait bounds the wait for the state of an idle application, and statePoll is how often the replicas are asked for it.
	stateWait = 2 * time.Second
	statePoll = 100 * time.Millisecond
)

// Preview evaluates steps that nobody has requested yet, and reserves nothing. It builds on the operator's last request. A system
// error becomes the reason of each pod's decision. If no pod is known, it returns Unavailable with that error.
func (s *Server) Preview(ctx context.Context, r *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
	if err := s.admitCall(ctx, r.GetApplication(), false); err != nil {
		return nil, err
	}
	switch {
	case r.GetType().Code() == "":
		return nil, status.Error(codes.InvalidArgument, "type is needed")
	case len(r.GetPods()) == 0 && r.GetNode() == "" && r.GetZone() == "":
		return nil, status.Error(codes.InvalidArgument, "pods, node or zone is needed")
	}
	ref := applicationOf(r.GetApplication())
	if transport.IsPolicyLookup(ctx) {
		if _, fault := s.PoliciesIn(ref.Namespace).Policy(ref.Policy); fault != nil {
			return nil, unavailableError(fault)
		}
		return &acmv1.PreviewResponse{}, nil
	}
	background := transport.IsBackground(ctx)
	if background {
		// Recorded before the operator reports its state, since that request would otherwise keep the collectors running.
		s.applicationForPreview(ref, true)
		ctx = transport.AsBackground(ctx) // a forwarded call keeps the mark
	}
	all := s.locateWithFreshState(ctx, ref)
	at := all[keyOf(ref)]
	if at.peer != nil {
		return acmv1.NewClusterManagerServiceClient(at.peer).Preview(peers.Forward(ctx), r)
	}
	// A forwarded call has the peer's rights, so its answer must not name another cluster.
	cluster, inOtherCluster := findInOtherCluster(all, keyOf(ref))
	if inOtherCluster && !peers.Forwarded(ctx) {
		return nil, status.Errorf(codes.NotFound, "the operator of %s/%s reports it in cluster %q, and not in %q", ref.Namespace, ref.Name, cluster, ref.Cluster)
	}
	ref.Policy = cmp.Or(ref.Policy, at.status.GetApplication().GetPolicy())
	if ref.Policy == "" {
		return nil, status.Errorf(codes.FailedPrecondition, "no operator has asked about %s/%s yet, so its policy is unknown; name one in application.policy (acm preview --policy)", ref.Namespace, ref.Name)
	}
	answer, fault := s.evaluatePreview(ctx, evaluator.Query{
		Application: ref, Type: decision.Type(r.GetType().Code()), Pods: r.GetPods(), Node: r.GetNode(), Zone: r.GetZone(),
		Updates: updatesOf(r.GetUpdates()), Background: background, Stage: decision.Stage(r.GetStage().Code()), Cause: r.GetCause(),
		Enforced: r.GetEnforced(), Seen: podVersionsOf(r.GetSeen()),
	})
	if ctx.Err() != nil {
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	if fault != nil && len(answer.Decisions) == 0 {
		return nil, unavailableError(fault)
	}
	return &acmv1.PreviewResponse{Decisions: decisionsOf(answer.Decisions)}, nil
}

// locateWithFreshState locates the application in each cluster. It first has the operator of an idle application report its caps, sets and overrides.
// The operator's last request may be from before a restart of either side. Any replica may get the new request. If none does in time,
// the last request is used.
func (s *Server) locateWithFreshState(ctx context.Context, ref decision.ApplicationRef) map[applicationKey]location {
	k := keyOf(ref)
	all := s.locateApplications(ctx, k)
	last := all[k].status.GetLastEvaluate().AsTime()
	ownPolicy := ref.Policy == "" || ref.Policy == all[k].status.GetApplication().GetPolicy()
	if !ownPolicy || peers.Forwarded(ctx) {
		return all
	}
	if s.o.Clock.Since(last) < stateMaxAge {
		return all
	}
	if !s.requestState(k) {
		return all
	}
	limit := stateWait
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, deadline.Sub(s.o.Clock.Now())/2)
	}
	_ = wait.PollUntilContextTimeout(ctx, statePoll, limit, false, func(context.Context) (bool, error) { //nolint:errcheck // the last request counts
		all = s.locateApplications(ctx, k)
		return all[k].status.GetLastEvaluate().AsTime().After(last), nil
	})
	return all
}

func updatesOf(all []*acmv1.PreviewUpdate) map[string]evaluator.Update {
	byPod := map[string]evaluator.Update{}
	for _, u := range all {
		for _, pod := range u.GetPods() {
			byPod[pod] = evaluator.Update{
				RevisionFrom: u.GetRevisionFrom(), RevisionTo: u.GetRevisionTo(),
				ImagesFrom: u.GetImagesFrom(), ImagesTo: u.GetImagesTo(), Rollback: u.GetRollback(),
			}
		}
	}
	return byPod
}

func unavailableError(fault *decision.SystemError) error {
	return status.Error(codes.Unavailable, fault.Error())
}

// evaluatePreview evaluates the preview on this replica. Only the policy that an operator has named may start an application. If none
// runs, the facts are collected for this call only.
func (s *Server) evaluatePreview(ctx context.Context, q evaluator.Query) (decision.Answer, *decision.SystemError) {
	a, own := s.applicationForPreview(q.Application, q.Background)
	q.Own = own
	if a != nil {
		return a.evaluator.Preview(ctx, q)
	}
	source, stop := s.o.Facts(q.Application, func(*facts.Snapshot) {})
	defer stop()
	return evaluator.PreviewOnce(ctx, s.evaluatorDeps(q.Application.Namespace, source, func(string) {}), q)
}

// findInOtherCluster returns the cluster of an application that is known only under another cluster's name. A preview under the wrong
// name would see no step in flight, and could approve wrongly.
func findInOtherCluster(all map[applicationKey]location, k applicationKey) (cluster string, other bool) {
	if _, known := all[k]; known {
		return "", false
	}
	for known := range all {
		if known.namespace == k.namespace && known.name == k.name {
			return known.cluster, true
		}
	}
	return "", false
}
