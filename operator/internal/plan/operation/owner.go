package operation

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plan/workload"
)

// vetoed keeps a serving pod on its node while its owner is busy, or while nobody knows how many pods there should be.
func (w *world) vetoed(i *instance) v1alpha1.Reason {
	veto := workload.FactsOf(i.set).Veto
	if veto == nil || !w.evicts(i) || w.down(i.statefulPod()) {
		return v1alpha1.Reason{}
	}
	return *veto
}

// wishOutdated keeps a refused delete from being carried out later, in another situation. Its sender has chosen the pod by what it saw
// then, and may have tried the next one at once: all would go in a row, each before the last has caught up.
func (w *world) wishOutdated(i *instance) v1alpha1.Reason {
	s, pod := i.statefulPod(), i.pod()
	if s == nil || pod == nil || i.op.Spec.Type != v1alpha1.Deployment || s.Annotations[v1alpha1.AnnotationDeletionWish] != string(pod.UID) {
		return v1alpha1.Reason{}
	}
	rolls := workload.Of(i.set).RollsOut(i.set, i.spec.Index) && i.op.Spec.Target.Revision != s.Spec.Revision
	if rolls || w.leavesNode(i) || w.forced(i) || w.down(s) || !w.changedSinceWish(s) {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: question.CodePodBusy, Message: "another pod has changed since this one's delete was refused; asked once that is tried again"}
}

func (w *world) changedSinceWish(s *v1alpha1.StatefulPod) bool {
	for _, list := range w.byIndex {
		for _, other := range list {
			g, pod := other.Spec.Grant, w.pods[other.Name]
			if other.Name != s.Name && statefulpod.Open(other) && pod != nil && pod.DeletionTimestamp == nil && g.PodUID == string(pod.UID) {
				return true // it is about to go
			}
		}
	}
	// An earlier release has recorded nothing, and of a large application not all pods are read.
	then := s.Annotations[v1alpha1.AnnotationDeletionWishAmong]
	if then == "" || len(w.in.Resting) > 0 {
		return false
	}
	return then != guard.Among(w.in.Pods, s.Name)
}
