package server

import (
	"context"
	"encoding/json"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxRecordBytes limits the record of an action. It is far above a record with the largest need and undo.
const maxRecordBytes = 64 << 10

// actionService runs the actions of Policies. Only operators may call it, because it changes applications.
type actionService struct {
	acmv1.UnimplementedActionServiceServer
	server *Server
}

// RunAction runs one call or undo. If the action fails, the response has the failure and the error is nil.
func (a actionService) RunAction(ctx context.Context, r *acmv1.RunActionRequest) (*acmv1.RunActionResponse, error) {
	if err := a.server.admitCall(ctx, r.GetApplication(), true); err != nil {
		return nil, err
	}
	record := &v1alpha1.ActionRecord{}
	if len(r.GetRecord()) > maxRecordBytes || json.Unmarshal(r.GetRecord(), record) != nil {
		return nil, status.Errorf(codes.InvalidArgument, "record: want an entry of a Policy's status.actions, as JSON of at most %d bytes", maxRecordBytes)
	}
	answer, err := a.server.o.Teams.RunAction(ctx, applicationOf(r.GetApplication()), record)
	if err != nil {
		return &acmv1.RunActionResponse{Failure: acmv1.CutText(err.Error(), acmv1.MaxReasonMessage)}, nil
	}
	return &acmv1.RunActionResponse{Answer: acmv1.CutText(answer, acmv1.MaxReasonMessage)}, nil
}
