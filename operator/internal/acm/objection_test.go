package acm

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// A denial leaves out the deferrals, so a window or a team's rule may stand behind it.
func TestADenialObjectsToASecondInstance(t *testing.T) {
	set := &v1alpha1.LiStatefulSet{}
	set.Spec.Disruption = &v1alpha1.Disruption{OnlyPod: v1alpha1.OnlyPodSurge}
	objection := func(d *acmv1.Decision) string {
		answer := func(context.Context, *v1alpha1.LiStatefulSet, *acmv1.PreviewRequest) (*acmv1.PreviewResponse, error) {
			return &acmv1.PreviewResponse{Decisions: []*acmv1.Decision{d}}, nil
		}
		return Previewer(answer).Objection(t.Context(), set, "db-0").Code
	}
	require.Equal(t, "restart.held", objection(&acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_DENY, Reasons: []*acmv1.Reason{{Code: "restart.held"}}}))
	require.Empty(t, objection(&acmv1.Decision{Verdict: acmv1.Verdict_VERDICT_APPROVE}))
}
