package acm

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/drainable"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// backgroundLimit leaves the ACM time to wait for the operator's state, and to evaluate a slow policy.
const backgroundLimit = 5 * time.Second

// PreviewDrain previews the drain of one pod of an idle set.
func (p Policies) PreviewDrain(ctx context.Context, condition drainable.Condition, set *v1alpha1.LiStatefulSet, pod string) drainable.Preview {
	ctx, cancel := context.WithTimeout(ctx, backgroundLimit)
	defer cancel()
	request := p.previewRequest(set, v1alpha1.Disrupt, pod)
	request.Enforced = condition == drainable.IfEnforced
	return drainPreviewOf(p.sendPreview(transport.AsBackground(ctx), set, request))
}

func drainPreviewOf(response *acmv1.PreviewResponse, err error) drainable.Preview {
	switch {
	case status.Code(err) == codes.Unimplemented:
		return drainable.Preview{Unsupported: true}
	case err != nil:
		return drainable.Preview{Failure: acmv1.CutText(status.Code(err).String()+": "+status.Convert(err).Message(), acmv1.MaxReasonMessage)}
	case len(response.GetDecisions()) == 0:
		return drainable.Preview{Failure: "it has not seen the pod yet"}
	}
	d := response.GetDecisions()[0]
	if d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE {
		return drainable.Preview{ChangesIn: firstRetry(d.GetWarnings())}
	}
	if len(d.GetReasons()) == 0 {
		return drainable.Preview{Failure: "its decision has neither an approval nor a reason"}
	}
	preview := drainable.Preview{Denied: d.GetVerdict() == acmv1.Verdict_VERDICT_DENY}
	isUnplanned := func(r *acmv1.Reason) bool { return acmrequest.ReasonOf(r).Ends != v1alpha1.EndsAsPlanned }
	preview.ChangesIn = firstRetry(slices.DeleteFunc(slices.Clone(d.GetReasons()), isUnplanned))
	if d.GetVerdict() == acmv1.Verdict_VERDICT_DEFER { // the operator prepares nothing for a denied step
		for _, need := range d.GetNeeds() {
			preview.Needs = append(preview.Needs, need.GetAction())
		}
	}
	for _, r := range d.GetReasons() {
		reason := acmrequest.ReasonOf(r)
		reason.Message = acmv1.CutText(r.GetMessage(), acmv1.MaxReasonMessage)
		preview.Reasons = append(preview.Reasons, reason)
	}
	return preview
}

// firstRetry returns the shortest retry_after of the reasons that count, or zero.
func firstRetry(reasons []*acmv1.Reason) (first time.Duration) {
	for _, r := range reasons {
		if after := r.GetRetryAfter().AsDuration(); after > 0 && !r.GetDisabled() {
			first = min(cmp.Or(first, after), after)
		}
	}
	return first
}
