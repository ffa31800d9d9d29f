package acm

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	acmv1 "assent.dev/assent/proto/acm/v1"
)

func TestPreviewed(t *testing.T) {
	approved := func(code string) *acmv1.Decision {
		return &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_APPROVE, Warnings: []*acmv1.Reason{{Code: code, Message: "x.keep: no: never"}}}
	}
	for name, c := range map[string]struct {
		decision *acmv1.Decision
		err      error
		want     string
	}{
		"another warning": {decision: approved("x.note")},
		"would deny":      {decision: approved("observe.would_deny"), want: "deny/x.keep/no: never"},
		"would defer":     {decision: approved("observe.would_defer"), want: "defer/x.keep/no: never"},
		"full cap":        {decision: &acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DEFER, Reasons: []*acmv1.Reason{{Code: "cap.full"}}}, want: "defer/cap.full/"},
		"late":            {err: status.Error(codes.DeadlineExceeded, ""), want: "defer/acm.timeout/the ACM did not answer within 1s"},
		"down":            {err: status.Error(codes.Unavailable, "refused"), want: "defer/acm.unavailable/refused"},
	} {
		t.Run(name, func(t *testing.T) {
			got := ""
			if s := previewed(&acmv1.PreviewResponse{Decisions: []*acmv1.Decision{c.decision}}, c.err); s != nil {
				got = s.Verdict + "/" + s.Reason.Code + "/" + s.Reason.Message
			}
			require.Equal(t, c.want, got)
		})
	}
}
