package report

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// previewLostDisk previews the loss of a guarded pod's local disk, which the operator evaluates once the drain itself is approved. If the node
// is known to be removed permanently, the verdict replaces the step's. Otherwise it becomes a note.
func (r *Reporter) previewLostDisk(ctx context.Context, preview *Preview, a *Application, set *snapshot.Set, in operation.Input, p *v1alpha1.StatefulPod) {
	note := fmt.Sprintf("if node %s goes for good, the data of %s goes with it", p.Status.Node, p.Name)
	switch {
	case rebuild.HasConsent(set.LiStatefulSet, p):
		note += ", and the member is rebuilt"
	case rebuild.Refusal(set.LiStatefulSet) == "":
		note += fmt.Sprintf("; to have it rebuilt, annotate %s with %s=%s", guard.EditTarget(set.LiStatefulSet), guard.Option("disruption.lostDisk"), v1alpha1.LostDiskRebuild)
	}
	held := r.lostDiskVerdict(ctx, set, in, p)
	if len(held.Reasons) > 0 && !r.holdIfRemoved(ctx, preview, a, p, held) {
		note += fmt.Sprintf(". That would be held: %s: %s", held.Reasons[0].Code, held.Reasons[0].Message)
	}
	a.Notes = append(a.Notes, note)
}

// holdIfRemoved gives the pod's step the verdict, if the pod's node is known to be removed permanently. It reports whether that is so.
func (r *Reporter) holdIfRemoved(ctx context.Context, preview *Preview, a *Application, p *v1alpha1.StatefulPod, held inspect.Verdict) bool {
	at := slices.IndexFunc(a.Steps, func(s Step) bool { return s.Pod == p.Name })
	if at < 0 || !r.isRemovedPermanently(ctx, p.Status.Node) {
		return false
	}
	if step := &a.Steps[at]; step.Verdict != string(acmrequest.Deny) {
		step.Turn = 0
		step.Note = ""
		step.Verdict = string(held.Verdict)
		step.Reasons = held.Reasons
		preview.Outcome = worseOutcome(preview.Outcome, step.outcome())
	}
	return true
}

// lostDiskVerdict returns the verdict that blocks the loss of the pod's disk. It has no reasons if nothing is known to block it.
func (r *Reporter) lostDiskVerdict(ctx context.Context, set *snapshot.Set, in operation.Input, p *v1alpha1.StatefulPod) (held inspect.Verdict) {
	if why := dryrun.LostDisk(in, p); why.Code != "" {
		return inspect.Verdict{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{why}}
	}
	r.tryPreview(set, func() (err error) {
		held, err = r.ACM.PreviewLostDisk(ctx, set.LiStatefulSet, p.Name, dryrun.CauseOfLoss(set.LiStatefulSet, p))
		return err
	})
	if held.Verdict == acmrequest.Approve {
		return inspect.Verdict{}
	}
	return held
}

// isRemovedPermanently reports whether the node's mark or an autoscaler shows that it will not return. The operator's --drainer is not known
// here. It returns false if the node cannot be read.
func (r *Reporter) isRemovedPermanently(ctx context.Context, name string) bool {
	node := &corev1.Node{}
	drainers, err := draining.ParseDrainers(nil)
	return err == nil && r.Client.Get(ctx, client.ObjectKey{Name: name}, node) == nil && drainers.GoesForGood(node)
}
