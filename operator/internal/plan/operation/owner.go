package operation

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/guard"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// vetoed keeps a serving pod on its node while its owner is busy, or while nobody knows how many pods there should be.
// A backup gives way near a deadline, since the node's end would cut it off anyway.
func (snap *snapshot) vetoed(i *instance) v1alpha1.Reason {
	veto := workload.FactsOf(i.set).Veto
	if veto == nil || !snap.evicts(i) || snap.down(i.statefulPod()) {
		return v1alpha1.Reason{}
	}
	if guard.IsBackup(veto) && snap.nearDeadline(i) {
		return v1alpha1.Reason{}
	}
	return *veto
}

// deletionRequestOutdated keeps a refused delete from being carried out later, in another situation. Its sender chose the pod by what
// it saw then, and may have tried the next pod at once. All would then go in a row, each before the previous one has caught up.
func (snap *snapshot) deletionRequestOutdated(i *instance) v1alpha1.Reason {
	s, pod := i.statefulPod(), i.pod()
	if s == nil || pod == nil || i.op.Spec.Type != v1alpha1.Deployment || s.Annotations[v1alpha1.AnnotationDeletionWish] != string(pod.UID) {
		return v1alpha1.Reason{}
	}
	rolls := workload.Of(i.set).RollsOut(i.set, i.spec.Index) && i.op.Spec.Target.Revision != s.Spec.Revision
	if rolls || snap.leavesNode(i) || snap.forced(i) || snap.down(s) || !snap.changedSinceRequest(s) {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: "another pod has changed since this one's delete was refused; asked once that is tried again"}
}

func (snap *snapshot) changedSinceRequest(s *v1alpha1.StatefulPod) bool {
	for _, list := range snap.byIndex {
		for _, other := range list {
			g, pod := other.Spec.Grant, snap.pods[other.Name]
			if other.Name != s.Name && statefulpod.Open(other) && pod != nil && pod.DeletionTimestamp == nil && g.PodUID == string(pod.UID) {
				return true // it is about to go
			}
		}
	}
	// An earlier release has recorded nothing, and of a large application not all pods are read.
	then := s.Annotations[v1alpha1.AnnotationDeletionWishAmong]
	if then == "" || len(snap.in.Idle) > 0 {
		return false
	}
	return then != guard.Among(snap.in.Pods, s.Name)
}
