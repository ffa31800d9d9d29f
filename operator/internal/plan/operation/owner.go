package operation

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// vetoObstacle blocks the eviction of a serving pod while its owner is busy, or while the wanted number of pods is unknown.
// A backup does not block it near a deadline, since the node's removal would cut the backup off anyway.
func (snap *snapshot) vetoObstacle(i *instance) v1alpha1.Reason {
	veto := workload.FactsOf(i.set).Veto
	if veto == nil || !snap.usesEviction(i) || snap.isDown(i.statefulPod()) {
		return v1alpha1.Reason{}
	}
	if workload.IsBackup(veto) && snap.nearDeadline(i) {
		return v1alpha1.Reason{}
	}
	return *veto
}

// surgeObstacle keeps a single instance from being evicted while its Cluster gets a second one. CloudNativePG then removes the pod.
// An evicted pod could stay Pending, which would keep the Cluster from shrinking.
func (snap *snapshot) surgeObstacle(i *instance) v1alpha1.Reason {
	cluster := draining.ClusterOf(i.set)
	if cluster == nil || !snap.usesEviction(i) {
		return v1alpha1.Reason{}
	}
	hold := draining.SurgeHold(i.set)
	isDown := snap.isDown(i.statefulPod())
	// The pod restarts in the switchover. A final hold means that no second instance comes, and then a pod that is down may go.
	if hold.Subject == i.spec.Pod && (!isDown || hold.Kind != v1alpha1.KindFinal) {
		return hold
	}
	if !draining.Surges(i.set) || !snap.nodeIsBeingEmptied(i) || isDown {
		return v1alpha1.Reason{}
	}
	why := v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Message: "Cluster " + cluster.Name + " first gets a second instance, which takes over"}
	if snap.in.IsDryRun {
		why.Code = acmrequest.CodePodBusy // the drain itself ends this wait
	}
	return why
}

// outdatedDeleteObstacle keeps a refused delete from being carried out later, in another situation. The client chose the pod by what
// it saw then, and may have tried the next pod at once. All pods would then go in a row, each before the previous one has caught up.
func (snap *snapshot) outdatedDeleteObstacle(i *instance) v1alpha1.Reason {
	s := i.statefulPod()
	pod := i.currentPod()
	deleteWasRefused := s != nil && pod != nil && s.Annotations[v1alpha1.AnnotationDeletionWish] == string(pod.UID)
	if i.op.Spec.Type != v1alpha1.Deployment || !deleteWasRefused {
		return v1alpha1.Reason{}
	}
	isRollout := workload.Of(i.set).RollsOut(i.set, i.spec.Index) && i.op.Spec.Target.Revision != s.Spec.Revision
	if isRollout || snap.leavesNode(i) || snap.isForced(i) || snap.isDown(s) || !snap.othersChangedSinceDelete(s) {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: "another pod has changed since the delete of this pod was refused; retry the delete"}
}

// othersChangedSinceDelete reports whether another pod is about to go, or has changed since the delete of s was refused.
func (snap *snapshot) othersChangedSinceDelete(s *v1alpha1.StatefulPod) bool {
	for _, list := range snap.byIndex {
		for _, other := range list {
			g := other.Spec.Grant
			pod := snap.pods[other.Name]
			isLive := pod != nil && pod.DeletionTimestamp == nil
			if other.Name != s.Name && spodstate.HasOpenGrant(other) && isLive && g.PodUID == string(pod.UID) {
				return true // it is about to go
			}
		}
	}
	// No comparison is possible if an earlier release has recorded no hash, or if the Pods of idle blocks were not read.
	recordedHash := s.Annotations[v1alpha1.AnnotationDeletionWishAmong]
	if recordedHash == "" || len(snap.in.Idle) > 0 {
		return false
	}
	return recordedHash != podstate.HashOfOtherPods(snap.in.Pods, s.Name)
}
