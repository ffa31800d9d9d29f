package acm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestDrainPreviewOf(t *testing.T) {
	decided := func(verdict acmv1.Verdict, reasons ...*acmv1.Reason) *acmv1.PreviewResponse {
		return &acmv1.PreviewResponse{Decisions: []*acmv1.Decision{{Verdict: verdict, Reasons: reasons, Needs: []*acmv1.Need{{Action: "leader.transfer"}}}}}
	}
	reason := &acmv1.Reason{Code: "a.b", Message: "why"}
	require.True(t, drainPreviewOf(nil, status.Error(codes.Unimplemented, "")).Unsupported)
	require.Equal(t, "Unavailable: refused", drainPreviewOf(nil, status.Error(codes.Unavailable, "refused")).Failure)
	require.NotEmpty(t, drainPreviewOf(&acmv1.PreviewResponse{}, nil).Failure)
	require.NotEmpty(t, drainPreviewOf(decided(acmv1.Verdict_VERDICT_DEFER), nil).Failure)
	require.Zero(t, drainPreviewOf(decided(acmv1.Verdict_VERDICT_APPROVE), nil))
	require.Equal(t, []string{"leader.transfer"}, drainPreviewOf(decided(acmv1.Verdict_VERDICT_DEFER, reason), nil).Needs)

	awaitsAction := &structpb.Struct{Fields: map[string]*structpb.Value{acmv1.DetailAwaitsAction: structpb.NewBoolValue(true)}}
	handover := &acmv1.Reason{Code: "acme.handover", Details: awaitsAction}
	lasting := drainPreviewOf(decided(acmv1.Verdict_VERDICT_DEFER, handover, reason), nil).LastingReasons()
	require.Len(t, lasting, 1)
	require.Equal(t, "a.b", lasting[0].Code)

	denied := drainPreviewOf(decided(acmv1.Verdict_VERDICT_DENY, reason), nil)
	require.Empty(t, denied.Needs)
	require.Equal(t, "why", denied.Reasons[0].Message)

	soon := &acmv1.Reason{Code: "caught_up.lagging", RetryAfter: durationpb.New(time.Second)}
	tonight := &acmv1.Reason{Code: "window.closed", Ends: acmv1.ReasonEndOf("planned"), RetryAfter: durationpb.New(time.Hour)}
	require.Equal(t, time.Hour, drainPreviewOf(decided(acmv1.Verdict_VERDICT_DEFER, soon, tonight), nil).ChangesIn)
	closing := decided(acmv1.Verdict_VERDICT_APPROVE)
	closing.Decisions[0].Warnings = []*acmv1.Reason{{Code: "window.closing", RetryAfter: durationpb.New(time.Minute)}}
	require.Equal(t, time.Minute, drainPreviewOf(closing, nil).ChangesIn)
}
