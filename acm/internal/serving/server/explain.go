package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"assent.dev/assent/acm/internal/serving/peers"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Explain gives the newest decision about a pod that any replica keeps. All replicas are asked: a denial is not decided
// again when the operator turns to another replica, so only the former replica has it.
func (s *Server) Explain(ctx context.Context, r *acmv1.ExplainRequest) (*acmv1.ExplainResponse, error) {
	if err := s.admit(ctx, r.GetApplication(), false); err != nil {
		return nil, err
	}
	if r.GetPod() == "" {
		return nil, status.Error(codes.InvalidArgument, "pod is needed")
	}
	newest := s.explainKept(ctx, r)
	for _, theirs := range peers.Ask(ctx, s.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (*acmv1.ExplainResponse, error) {
		theirs, err := acmv1.NewInspectServiceClient(peer).Explain(ctx, r)
		if status.Code(err) == codes.NotFound {
			return nil, nil
		}
		return theirs, err
	}) {
		if theirs.GetTime().AsTime().After(newest.GetTime().AsTime()) {
			newest = theirs
		}
	}
	if newest == nil {
		a := r.GetApplication()
		return nil, status.Errorf(codes.NotFound, "no decision about pod %q of %s/%s in cluster %q is kept; the decision log has older ones",
			r.GetPod(), a.GetNamespace(), a.GetName(), a.GetCluster())
	}
	return newest, nil
}

// explainKept explains this replica's newest decision; nil when it keeps none.
func (s *Server) explainKept(ctx context.Context, r *acmv1.ExplainRequest) *acmv1.ExplainResponse {
	kept := s.recent.Newest(applicationOf(r.GetApplication()), r.GetPod(), r.GetOperation())
	if kept == nil {
		return nil
	}
	out := &acmv1.ExplainResponse{Time: stampOf(kept.Time), Decision: decisionOf(&kept.Decision)}
	for _, reason := range kept.Explain(ctx, s.PoliciesIn(kept.Application.Namespace)).Reasons {
		shown := &acmv1.ExplainedReason{
			Code: reason.Code, Message: reason.Message, Place: sendable(reason.Place), Title: sendable(reason.Title), Description: sendable(reason.Description),
		}
		for _, read := range reason.Read {
			fact := &acmv1.FactRead{Path: sendable(read.Path), Value: sendable(read.Value), Absent: sendable(read.Absent), Collector: read.Collector}
			if read.Collector != "" {
				fact.Age = durationpb.New(read.Age)
			}
			shown.Read = append(shown.Read, fact)
		}
		out.Reasons = append(out.Reasons, shown)
	}
	return out
}
