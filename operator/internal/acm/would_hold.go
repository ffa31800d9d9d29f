package acm

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/util/wait"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// observeLimit is how long a delete or an eviction waits for the ACM under mode Observe. The API server gives the webhook 2 s.
const observeLimit = time.Second

// wouldVerdicts are the warnings with which an ACM approves under mode Observe. Their message is "<code>: <message>".
var wouldVerdicts = map[string]acmrequest.Verdict{"observe.would_defer": acmrequest.Defer, "observe.would_deny": acmrequest.Deny}

// WouldHold previews a step that is about to happen. It returns the verdict and the reason; nil if mode Enforce would approve too.
// Without an answer the step would have waited. It asks again while the ACM is still collecting, as just after its restart.
func (p Policies) WouldHold(ctx context.Context, set *v1alpha1.LiStatefulSet, step v1alpha1.OperationType, pod string) *v1alpha1.ObservedStep {
	held := observedStepOf(nil, status.FromContextError(context.DeadlineExceeded).Err())
	_ = wait.PollUntilContextTimeout(ctx, factsRetry, observeLimit, true, func(ctx context.Context) (bool, error) { //nolint:errcheck // the last answer stands
		response, err := p.previewStep(ctx, set, step, pod)
		if status.Code(err) == codes.DeadlineExceeded {
			return true, nil
		}
		held = observedStepOf(response, err)
		return held == nil || !strings.HasPrefix(held.Reason.Code, "facts."), nil
	})
	return held
}

// keepFactsFresh keeps the ACM collecting for an application whose steps do not wait. An ACM stops an hour after the last preview.
// When it begins again it has no facts for a moment, and takes the leader for newly elected, so it would misjudge the next step.
func (p Policies) keepFactsFresh(ctx context.Context, set *v1alpha1.LiStatefulSet, sight policy.Sight) {
	visible := slices.ContainsFunc(sight.Members, func(m v1alpha1.PolicyMember) bool { return m.Visible })
	if !guard.Observes(set) || !sight.Asks || !visible {
		return
	}
	// No pod has this name, so the ACM evaluates nothing.
	_, _ = p.previewStep(ctx, set, v1alpha1.Disrupt, "-") //nolint:errcheck // the next call comes within a minute
}

func (p Policies) previewStep(ctx context.Context, set *v1alpha1.LiStatefulSet, step v1alpha1.OperationType, pod string) (*acmv1.PreviewResponse, error) {
	conn := p.Connections[set.ACMName()]
	if conn == nil {
		return nil, fmt.Errorf("the operator has no --acm named %q", set.ACMName())
	}
	request := &acmv1.PreviewRequest{
		Application: &acmv1.Application{Cluster: p.Cluster, Namespace: set.Namespace, Name: set.ApplicationName(), Policy: set.Spec.Policy},
		Type:        acmv1.OperationTypeOf(string(step)), Pods: []string{pod},
	}
	if step == v1alpha1.SwapPods { // a guarded pod's only swap is the loss of its local disk
		request.Stage = acmv1.Stage_STAGE_REMOVE
		if set.Spec.Disruption != nil && set.Spec.Disruption.LostDisk == v1alpha1.LostDiskRebuild {
			request.Cause = v1alpha1.CauseRebuild
		}
	}
	return acmv1.NewClusterManagerServiceClient(conn).Preview(transport.ForApplication(ctx, p.Cluster, set.Namespace, set.ApplicationName()), request)
}

// observedStepOf returns the verdict and the first reason of a preview, or nil for a plain approval or a decision without reasons.
// A failed call, or a response without a decision, counts as a deferral.
func observedStepOf(response *acmv1.PreviewResponse, err error) *v1alpha1.ObservedStep {
	switch {
	case status.Code(err) == codes.DeadlineExceeded:
		return newHeldStep(acmrequest.Defer, acmrequest.CodeTimeout, fmt.Sprintf("the ACM did not answer within %s", observeLimit))
	case err != nil:
		return newHeldStep(acmrequest.Defer, acmrequest.CodeUnavailable, status.Convert(err).Message())
	case len(response.GetDecisions()) == 0:
		return newHeldStep(acmrequest.Defer, acmrequest.CodeFactsBehind, "the ACM has not seen this pod yet")
	}
	d := response.GetDecisions()[0]
	// The policy's own reason says more than a full cap.
	held := wouldHold(d)
	if held != nil || d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE || len(d.GetReasons()) == 0 {
		return held
	}
	held = newHeldStep(acmrequest.Verdict(d.GetVerdict().Code()), d.GetReasons()[0].GetCode(), d.GetReasons()[0].GetMessage())
	return markUnknownFact(held, d.GetReasons())
}

// wouldHold reads the warning of mode Observe; nil without one.
func wouldHold(d *acmv1.Decision) *v1alpha1.ObservedStep {
	for _, w := range d.GetWarnings() {
		if verdict, ok := wouldVerdicts[w.GetCode()]; ok {
			code, message, _ := strings.Cut(w.GetMessage(), ": ")
			return markUnknownFact(newHeldStep(verdict, code, message), reasonsBehind(w, code))
		}
	}
	return nil
}

// reasonsBehind returns what a warning of mode Observe says about all reasons: their codes, and whether one is an unknown fact.
func reasonsBehind(warning *acmv1.Reason, firstCode string) []*acmv1.Reason {
	reasons := []*acmv1.Reason{{Code: firstCode, Kind: warning.GetKind()}}
	for _, code := range warning.GetDetails().GetFields()["codes"].GetListValue().GetValues() {
		reasons = append(reasons, &acmv1.Reason{Code: code.GetStringValue()})
	}
	return reasons
}

// markUnknownFact marks the step if any reason is about a missing fact. The other reasons may only follow from that one: a member that is
// unknown also counts against a quorum.
func markUnknownFact(held *v1alpha1.ObservedStep, reasons []*acmv1.Reason) *v1alpha1.ObservedStep {
	if slices.ContainsFunc(reasons, lacksFact) {
		held.Reason.Kind = v1alpha1.KindUnknownFact
	}
	return held
}

func lacksFact(r *acmv1.Reason) bool {
	code := r.GetCode()
	return acmrequest.ReasonOf(r).Kind == v1alpha1.KindUnknownFact || strings.HasPrefix(code, "facts.") || code == "requires.missing"
}

func newHeldStep(verdict acmrequest.Verdict, code, message string) *v1alpha1.ObservedStep {
	reason := v1alpha1.Reason{Code: acmv1.CutText(code, acmv1.MaxCode), Message: acmv1.CutText(message, acmv1.MaxReasonMessage)}
	return &v1alpha1.ObservedStep{Verdict: string(verdict), Reason: reason}
}
