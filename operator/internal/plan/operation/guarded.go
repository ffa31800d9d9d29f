package operation

import (
	"cmp"
	"fmt"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// follow approves a guarded Pod as its controller made it, after the Pod before it failed or a person deleted it. The status must
// name this very Pod: a lagging cache may still show the one before.
func (w *world) follow(s *v1alpha1.StatefulPod) *change {
	pod := w.pods[s.Name]
	if !s.Spec.Guarded || pod == nil || s.Status.PodUID != string(pod.UID) || statefulpod.AtApproved(s, pod) && s.Spec.State == v1alpha1.Running {
		return nil
	}
	open := statefulpod.Open(s)
	if open {
		// The grant of a superseded step stays open, and nobody else takes it back.
		if by := w.instanceOf(s.Spec.Grant.Operation, s.Name); by == nil || !by.before.State.Ended() {
			return nil
		}
	}
	revision := pod.Labels[v1alpha1.LabelRevision]
	return &change{"its controller has made the Pod again, at revision " + revision, func(s *v1alpha1.StatefulPodSpec) {
		s.Revision, s.Restart, s.State = revision, pod.Labels[v1alpha1.LabelRestart], v1alpha1.Running
		if open {
			s.Grant = nil
		}
	}}
}

// guardedObstacle keeps a delete from doing more, or less, than the step that would be approved.
func (w *world) guardedObstacle(i *instance) v1alpha1.Reason {
	s, pod := i.statefulPod(), i.pod()
	switch {
	case !i.set.StandsIn() || s == nil || i.op.Spec.Type == v1alpha1.ScaleIn:
	case pod == nil, !statefulpod.AtApproved(s, pod):
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf("%s %s is making the Pod again", i.set.Spec.Guards.Kind, i.set.Name)}
	case i.op.Spec.Type == v1alpha1.Disrupt && i.set.Spec.Guards.Updates(s):
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf(
			"it would come back at revision %s, so it leaves its node once that update is approved; see: kubectl get op", i.set.Spec.Guards.RevisionOf(s.Spec.Index))}
	case i.op.Spec.Type == v1alpha1.Disrupt:
		return w.withinBudget(i)
	case i.op.Spec.Type == v1alpha1.Deployment:
		if w.updatedToLeave(i) {
			return cmp.Or(w.lowerFirst(i), w.withinBudget(i))
		}
		return w.lowerFirst(i) // with OrderedReady it would not come back before the lower ones (processReplica in Kubernetes)
	}
	return v1alpha1.Reason{}
}

// updatedToLeave says whether a pod is updated only because it leaves its node: OnDelete or a partition would leave it as it is.
func (w *world) updatedToLeave(i *instance) bool {
	return i.op.Spec.Type == v1alpha1.Deployment && i.set.StandsIn() && (i.set.Spec.Guards.OnDelete || i.spec.Index < i.set.Spec.Guards.Partition) &&
		slices.ContainsFunc(w.indexes[i.op.Spec.PodIndex].Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == i.spec.Index })
}
