package acm

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestPreviewed(t *testing.T) {
	approved := func(code string) *acmv1.Decision {
		return &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_APPROVE, Warnings: []*acmv1.Reason{{Code: code, Message: "x.keep: no: never"}}}
	}
	leaderLast := &acmv1.Reason{Code: "leader.last", Ends: acmv1.ReasonEndOf(string(v1alpha1.EndsByItself)), Cost: acmv1.ReasonCostOf(string(v1alpha1.CostsNothing))}
	for name, c := range map[string]struct {
		decision *acmv1.Decision
		err      error
		want     string
	}{
		"another warning":              {decision: approved("x.note")},
		"would deny":                   {decision: approved("observe.would_deny"), want: "deny/x.keep/no: never"},
		"would defer":                  {decision: approved("observe.would_defer"), want: "defer/x.keep/no: never"},
		"full cap":                     {decision: &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{{Code: "cap.full"}}}, want: "defer/cap.full/"},
		"a leader that only goes last": {decision: &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{leaderLast}}},
		"a lag beside that order": {
			decision: &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{leaderLast, {Code: "caught_up.lagging"}}},
			want:     "defer/caught_up.lagging/",
		},
		"late": {err: status.Error(codes.DeadlineExceeded, ""), want: "defer/acm.timeout/the ACM did not answer within 1s"},
		"down": {err: status.Error(codes.Unavailable, "refused"), want: "defer/acm.unavailable/refused"},
	} {
		t.Run(name, func(t *testing.T) {
			got := ""
			if s := observedStepOf(&acmv1.PreviewResponse{Decisions: []*acmv1.Decision{c.decision}}, c.err); s != nil {
				got = s.Verdict + "/" + s.Reason.Code + "/" + s.Reason.Message
			}
			require.Equal(t, c.want, got)
		})
	}
}

func TestPreviewedKind(t *testing.T) {
	observed := func(kind acmv1.ReasonKind, all ...any) *acmv1.Decision {
		details, err := structpb.NewStruct(map[string]any{"codes": all})
		require.NoError(t, err)
		warning := &acmv1.Reason{Code: "observe.would_defer", Message: "caught_up.lagging: db-2", Kind: kind, Details: details}
		return &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_APPROVE, Warnings: []*acmv1.Reason{warning}}
	}
	const none = acmv1.ReasonKind_REASON_KIND_UNSPECIFIED
	for name, c := range map[string]struct {
		decision *acmv1.Decision
		want     v1alpha1.ReasonKind
	}{
		"all facts are there":        {observed(none, "caught_up.lagging", "quorum.majority"), ""},
		"a later code is unknown":    {observed(none, "caught_up.lagging", "leader.unknown"), v1alpha1.KindUnknownFact},
		"a rule has marked a reason": {observed(acmv1.ReasonKind_REASON_KIND_UNKNOWN_FACT, "caught_up.lagging"), v1alpha1.KindUnknownFact},
		"stale facts beside the cap": {
			&acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{{Code: "cap.full"}, {Code: "facts.stale"}}}, v1alpha1.KindUnknownFact,
		},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, observedStepOf(&acmv1.PreviewResponse{Decisions: []*acmv1.Decision{c.decision}}, nil).Reason.Kind)
		})
	}
}
