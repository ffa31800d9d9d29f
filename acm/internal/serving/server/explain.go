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

// Explain returns the newest decision about a pod that any replica has cached. It calls all replicas: a denial is not evaluated again
// when the operator switches to another replica, so only the former replica has it.
func (s *Server) Explain(ctx context.Context, r *acmv1.ExplainRequest) (*acmv1.ExplainResponse, error) {
	if err := s.admitCall(ctx, r.GetApplication(), false); err != nil {
		return nil, err
	}
	if r.GetPod() == "" {
		return nil, status.Error(codes.InvalidArgument, "pod is needed")
	}
	newest := s.explainCached(ctx, r)
	answers := peers.Ask(ctx, s.o.Peers, func(ctx context.Context, peer *grpc.ClientConn) (*acmv1.ExplainResponse, error) {
		theirs, err := acmv1.NewInspectServiceClient(peer).Explain(ctx, r)
		if status.Code(err) == codes.NotFound {
			return nil, nil
		}
		return theirs, err
	})
	for _, theirs := range answers {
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

// explainCached explains this replica's newest decision about the pod. It returns nil if none is cached.
func (s *Server) explainCached(ctx context.Context, r *acmv1.ExplainRequest) *acmv1.ExplainResponse {
	cached := s.recent.Newest(applicationOf(r.GetApplication()), r.GetPod(), r.GetOperation())
	if cached == nil {
		return nil
	}
	out := &acmv1.ExplainResponse{Time: timestampOrNil(cached.Time), Decision: decisionOf(&cached.Decision)}
	for _, reason := range cached.Explain(ctx, s.PoliciesIn(cached.Application.Namespace)).Reasons {
		explained := &acmv1.ExplainedReason{
			Code: reason.Code, Message: reason.Message, Place: toValidUTF8(reason.Place), Title: toValidUTF8(reason.Title), Description: toValidUTF8(reason.Description),
		}
		for _, read := range reason.Read {
			fact := &acmv1.FactRead{Path: toValidUTF8(read.Path), Value: toValidUTF8(read.Value), Absent: toValidUTF8(read.Absent), Collector: read.Collector}
			if read.Collector != "" {
				fact.Age = durationpb.New(read.Age)
			}
			explained.Read = append(explained.Read, fact)
		}
		out.Reasons = append(out.Reasons, explained)
	}
	return out
}
