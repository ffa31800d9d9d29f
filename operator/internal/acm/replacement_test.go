package acm

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestReplacement(t *testing.T) {
	deferral := func(code string, ends acmv1.ReasonEnd, needs ...*acmv1.Need) *acmv1.Decision {
		return &acmv1.Decision{Pod: "db-1-i1", Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{{Code: code, Ends: ends}}, Needs: needs}
	}
	const repair = acmv1.ReasonEnd_REASON_END_REPAIR
	denial := []*acmv1.Reason{{Code: "shop.never"}}
	for name, c := range map[string]struct {
		decision *acmv1.Decision
		failure  codes.Code
		want     string
	}{
		"an approval":              {decision: &acmv1.Decision{Pod: "db-1-i1", Verdict: acmv1.Verdict_VERDICT_APPROVE}},
		"a denial":                 {decision: &acmv1.Decision{Pod: "db-1-i1", Verdict: acmv1.Verdict_VERDICT_DENY, Reasons: denial}, want: "shop.never"},
		"a repair":                 {decision: deferral("quorum.join", repair), want: "quorum.join"},
		"a need":                   {decision: deferral("etcd.not_member", acmv1.ReasonEnd_REASON_END_DECISION, &acmv1.Need{Action: "member.add"})},
		"a window":                 {decision: deferral("window.closed", acmv1.ReasonEnd_REASON_END_PLANNED)},
		"an unknown fact":          {decision: deferral("quorum.unknown", repair), want: "quorum.unknown"},
		"a window without a fact":  {decision: deferral("shop.unknown", acmv1.ReasonEnd_REASON_END_PLANNED), want: "shop.unknown"},
		"a rule without an end":    {decision: deferral("shop.later", 0), want: "shop.later"},
		"a rule that fails":        {decision: deferral("policy.error", 0), want: "policy.error"},
		"stale facts":              {decision: deferral("facts.stale", 0), want: "facts.stale"},
		"a full cap":               {decision: deferral("cap.full", 0)},
		"a wait that ends":         {decision: deferral("leader.settling", acmv1.ReasonEnd_REASON_END_ITSELF)},
		"an answer about db-1":     {decision: &acmv1.Decision{Pod: "db-1", Verdict: acmv1.Verdict_VERDICT_DENY, Reasons: denial}},
		"an ACM without a preview": {failure: codes.Unimplemented},
		"no ACM":                   {failure: codes.Unavailable},
	} {
		send := Previewer(func(context.Context, *v1alpha1.LiStatefulSet, *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
			if c.decision == nil {
				return nil, status.Error(c.failure, "it fails")
			}
			return &acmv1.PreviewResponse{Decisions: []*acmv1.Decision{c.decision}}, nil
		})
		why, err := send.Replacement(t.Context(), nil, "db-1")
		require.Equal(t, c.failure == codes.Unavailable, err != nil, name)
		require.Equal(t, c.want, why.Code, name)
	}
}

func TestAFailedPreviewOpensNoWayBack(t *testing.T) {
	for code, holds := range map[codes.Code]bool{
		codes.Internal: true, codes.ResourceExhausted: true, codes.PermissionDenied: true, codes.Unimplemented: false, codes.InvalidArgument: false,
	} {
		fails := Previewer(func(context.Context, *v1alpha1.LiStatefulSet, *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
			return nil, status.Error(code, "no answer")
		})
		_, err := fails.Replacement(t.Context(), &v1alpha1.LiStatefulSet{}, "db-0")
		require.Equal(t, holds, err != nil, code.String())
	}
}
