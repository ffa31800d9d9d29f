package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/drainable"
	"assent.dev/assent/operator/internal/plan/upgrade"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// CordonHold returns why the node of these pods must not be cordoned now, or nil. It previews the drain of each guarded one.
func (r *Reporter) CordonHold(ctx context.Context, pods []*corev1.Pod) (*upgrade.Hold, error) {
	for _, pod := range pods {
		name := pod.Labels[v1alpha1.LabelSet]
		if name == "" {
			continue
		}
		set, err := r.Set(ctx, pod.Namespace, name)
		if errors.Is(err, snapshot.ErrNoSet) { // the guard has just ended
			continue
		}
		if err != nil {
			return nil, err
		}
		hold, err := r.cordonHoldOfPod(ctx, set, pod)
		if hold != nil || err != nil {
			return hold, err
		}
	}
	return nil, nil
}

func (r *Reporter) cordonHoldOfPod(ctx context.Context, set *snapshot.Set, pod *corev1.Pod) (*upgrade.Hold, error) {
	guard := set.Guard()
	if !guard.Holds(v1alpha1.HeldDrains) {
		return nil, nil
	}
	if guard.OperatorDown {
		return &upgrade.Hold{Reason: "Assent's operator, which does not answer"}, nil
	}
	in, err := r.readPlannerInput(ctx, set)
	if err != nil {
		return nil, err
	}
	var obstacle v1alpha1.Reason
	steps := dryrun.Mark(in, map[string]bool{pod.Spec.NodeName: true})
	if at := slices.IndexFunc(steps, func(s dryrun.Step) bool { return s.Pod == pod.Name }); at >= 0 {
		obstacle = steps[at].Obstacle
	}
	var verdict inspect.Verdict
	verdicts, err := r.ACM.PreviewMark(ctx, set.LiStatefulSet, pod.Name)
	if len(verdicts) > 0 {
		verdict = verdicts[0]
	}
	return cordonHoldOf(set.LiStatefulSet, pod.Name, obstacle, drainPreviewOf(verdict, err)), nil
}

// drainPreviewOf converts the result of PreviewMark.
func drainPreviewOf(v inspect.Verdict, err error) drainable.Preview {
	switch {
	case errors.Is(err, inspect.ErrUnsupported):
		return drainable.Preview{} // such an ACM can be asked only once the node is marked
	case err != nil:
		return drainable.Preview{Failure: err.Error()}
	case v.Verdict == acmrequest.Approve:
		return drainable.Preview{}
	case len(v.Reasons) == 0:
		return drainable.Preview{Failure: "it has not seen the pod yet"}
	case v.Verdict == acmrequest.Deny: // the operator prepares nothing for a denied step
		return drainable.Preview{Reasons: v.Reasons, Denied: true}
	}
	return drainable.Preview{Reasons: v.Reasons, Needs: v.Needs}
}

// cordonHoldOf returns a hold if the pod is not drainable, or nil. So a wait that the cordon or the mark ends is no hold.
func cordonHoldOf(set *v1alpha1.LiStatefulSet, pod string, obstacle v1alpha1.Reason, preview drainable.Preview) *upgrade.Hold {
	finding := drainable.IfEnforced.OfPod(pod, obstacle, preview.ForSet(set))
	if finding.WorthTrying() {
		return nil
	}
	why := strings.TrimPrefix(finding.Code+": "+finding.Message, ": ")
	isFinalObstacle := finding.Code == obstacle.Code && cause.NeedsPerson(obstacle)
	return &upgrade.Hold{Reason: fmt.Sprintf("%s/%s (%s)", set.Namespace, pod, why), Final: finding.Denied() || isFinalObstacle}
}
