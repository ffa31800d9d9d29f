package operation

import (
	"fmt"
	"slices"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
)

// lostNodePoll is how often to check whether a Node that is out of service has been deleted. That changes no object of the application.
const lostNodePoll = 10 * time.Second

// onlyCopyObstacle blocks a step that gives a pod's data up without a proof that stands, whatever the policy says and whatever the deadline.
// The approval is nil before the ACM is asked.
func (snap *snapshot) onlyCopyObstacle(i *instance, tracked *approval.Tracked) v1alpha1.Reason {
	loss := snap.describeLoss(i)
	// The policy has better words for what it refuses itself, such as the rebuild of a member that would not rejoin.
	isApproved := tracked != nil || i.lastDecision.LackedProof
	switch {
	case loss != "" && tracked == nil && snap.mayStillGetProof(i):
		return v1alpha1.Reason{}
	case loss == "" && isApproved && snap.rebuildGivesUpData(i):
		return snap.unprovenRebuildObstacle(i, snap.proofOf(i, tracked))
	case loss == "" && isApproved && snap.scaleInGivesUpData(i) && (snap.proofOf(i, tracked) != nil || snap.missesProof(i, tracked)):
		loss = "the scale-in deletes the PVCs of " + i.spec.Pod
	case loss == "":
		return v1alpha1.Reason{}
	}
	s := i.old.statefulPod
	proof := snap.proofOf(i, tracked)
	verdict, lack := snap.membersFor(i).Judge(proof)
	// The members that are left may need the replacement to come up. The old PVCs stay until the stage release.
	replacesLostPod := snap.nodeIsGone(i) && i.status.stage != v1alpha1.StageRelease
	if verdict == copies.Proven || (verdict == copies.CopiesDown && replacesLostPod) {
		return v1alpha1.Reason{}
	}
	isAlone := !snap.anyOtherPod(s, func(*v1alpha1.StatefulPod) bool { return true })
	hasRecord := func(other *v1alpha1.StatefulPod) bool { return copies.RecordOf(other) != nil }
	mayCatchUp := proof != nil && podstate.Ready(i.old.pod) && !isAlone
	switch {
	case isAlone:
		lack = "the application has no other pod"
	case proof == nil && i.set != nil && !copies.PolicySeesMembers(i.set) && !snap.anyOtherPod(s, hasRecord):
		lack = copies.Undeclared
	case mayCatchUp && !snap.anyOtherPod(s, snap.isAvailable):
		lack = "no pod with its data is available on another node"
	}
	why := v1alpha1.Reason{Code: acmrequest.CodeOnlyCopy, Message: loss + ", and " + lack}
	if proof != nil && proof.Leader != "" && snap.nodeIsGone(i) {
		snap.refreshAt = append(snap.refreshAt, snap.in.Now.Add(lostNodePoll))
	}
	mayRejoin := proof != nil && proof.Leader != "" && i.old.pod != nil && i.old.pod.Spec.NodeName != "" // a handover may restart a leader
	if verdict == copies.Unproven && !mayCatchUp && !mayRejoin {
		why.Kind = v1alpha1.KindFinal
	}
	return why
}

// describeLoss returns how the step loses the pod's data with its node or in a swap, or "" if it does not.
func (snap *snapshot) describeLoss(i *instance) string {
	s := i.old.statefulPod
	givesUpData := snap.losesDisk(i) || snap.stopsUnswappedPod(i) || snap.scaleInEmptiesNode(i) || snap.swapGivesUpData(i)
	switch {
	case !givesUpData && snap.leavesProvidersNode(i):
		return fmt.Sprintf("node %s is not marked %s=temporary, so its provider may delete it with the local disk of %s", i.diskNode(), v1alpha1.AnnotationMaintenance, s.Name)
	case !givesUpData:
		return ""
	case snap.nodeIsGone(i):
		return fmt.Sprintf("node %s is gone with the local disk of %s", i.diskNode(), s.Name)
	case !storage.MayLoseData(s):
		return fmt.Sprintf("the swap gives %s empty volumes", s.Name)
	case len(storage.LocalPVCs(s)) == 0 && !s.Status.NodeLocal:
		return fmt.Sprintf("node %s is being removed, nothing proves that %s of %s outlives it", i.diskNode(), storage.Describe(s.Status.UnprovenVolumes), s.Name)
	}
	return fmt.Sprintf("node %s is being removed with the local disk of %s", i.diskNode(), s.Name)
}

// scaleInGivesUpData reports whether the step leads to the deletion of the pod's PVCs, while the set goes on. Under a policy that proves no
// copies, whenScaled: Delete is the team's consent. So it is for a set that is scaled to zero, which admission lets a team confirm.
func (snap *snapshot) scaleInGivesUpData(i *instance) bool {
	if i.op.Spec.Type != v1alpha1.ScaleIn || !snap.rulesOf(i).deletesPVCs || snap.isForced(i) {
		return false
	}
	_, idle := snap.idleIndices(i.op.Spec.Set)
	return len(snap.wanted[i.op.Spec.Set])+idle > 0
}

// scaleInEmptiesNode reports whether a scale-in that is to keep the PVCs removes a Pod which keeps a drainer from deleting their node.
func (snap *snapshot) scaleInEmptiesNode(i *instance) bool {
	s := i.old.statefulPod
	pod := i.old.pod
	if i.op.Spec.Type != v1alpha1.ScaleIn || pod == nil || snap.rulesOf(i).deletesPVCs || !storage.MayLoseData(s) || snap.isForced(i) {
		return false
	}
	node := snap.nodes[pod.Spec.NodeName]
	deletesNode := func(d draining.Drainer) bool { return d.Permanent }
	return node != nil && slices.ContainsFunc(snap.in.Drainers.Emptying(node, draining.Evictors(s, node.Name)...), deletesNode)
}

// rebuildGivesUpData reports whether the step is the first to delete PVCs for a rebuild, and nobody has accepted the loss of their data.
func (snap *snapshot) rebuildGivesUpData(i *instance) bool {
	s := i.old.statefulPod
	r := spodstate.ActiveRebuild(s)
	return r != nil && !r.AcceptDataLoss && snap.advancesRebuild(i) && costsAvailability(i.status.stage) && hasAllOldPVCs(s)
}

// unprovenRebuildObstacle blocks a rebuild unless the proof about its old volumes stands.
func (snap *snapshot) unprovenRebuildObstacle(i *instance, proof *copies.Proof) v1alpha1.Reason {
	switch verdict, lack := snap.membersFor(i).Judge(proof); verdict {
	case copies.Proven:
		return v1alpha1.Reason{}
	case copies.CopiesDown:
		return rebuildWaitReason("%s keeps its old volumes, since %s", i.spec.Pod, lack)
	default:
		return v1alpha1.Reason{Code: acmrequest.CodeRebuildDataUnknown, Message: fmt.Sprintf(
			"the old volumes of %s may have data that no other member has: %s; let it return on them, or repeat the rebuild with --accept-data-loss", i.spec.Pod, lack)}
	}
}

// stopsUnswappedPod reports whether the step deletes the Pod of a LiStatefulSet on a local disk that goes for good, before a swap has begun.
// An autoscaler would then find the node empty.
func (snap *snapshot) stopsUnswappedPod(i *instance) bool {
	s := i.old.statefulPod
	pod := i.old.pod
	deletesPod := (i.op.Spec.Type == v1alpha1.Disrupt || i.op.Spec.Type == v1alpha1.Deployment) && i.status.stage != v1alpha1.StageUpdate
	if !deletesPod || pod == nil || !workload.OfPod(s).Creates() || !storage.MayLoseData(s) || snap.isForced(i) {
		return false
	}
	node := snap.nodes[pod.Spec.NodeName]
	return node != nil && snap.in.Drainers.CannotReturn(s, pod, node)
}

// leavesProvidersNode reports whether an eviction takes a pod away from its local disk, on a node that its provider may be about to delete.
func (snap *snapshot) leavesProvidersNode(i *instance) bool {
	s := i.old.statefulPod
	pod := i.old.pod
	isEviction := i.op.Spec.Type == v1alpha1.Disrupt && i.op.Spec.Cause == v1alpha1.CauseEviction
	if !isEviction || s == nil || pod == nil || !storage.MayLoseData(s) || snap.isForced(i) {
		return false
	}
	node := snap.nodes[pod.Spec.NodeName]
	return node != nil && nodestate.RepelsNewPod(node, pod.Spec.Tolerations) && snap.in.Drainers.MayGoForGood(node, draining.Evictors(s, node.Name)...)
}

// swapGivesUpData reports whether the swap's stage leads to empty volumes in the place of the old pod's, and so needs another copy.
func (snap *snapshot) swapGivesUpData(i *instance) bool {
	s := i.old.statefulPod
	if i.op.Spec.Type != v1alpha1.SwapPods || i.set == nil || s == nil || snap.isForced(i) {
		return false
	}
	isUndone := i.desiredChange != changeDesired && !i.replacementWasAvailable()
	losesData := storage.MayLoseData(s) || (storage.CanMove(s) && !reattachesPVCs(i.set, s))
	switch {
	case isUndone, !losesData:
		return false
	case i.status.forReplacement && i.swapHasBegun():
		return false // the old disk stays until a later stage, or as a hold on its node
	case snap.nodeIsGone(i), i.swapHasBegun():
		return true
	}
	copiesFromOldPod := !draining.RemovesFirst(i.set) && !snap.isDown(s) && copies.PolicySeesMembers(i.set)
	return !copiesFromOldPod
}

// isOnlyMember reports whether no other pod could have the pod's data. The pod may be nil.
func (snap *snapshot) isOnlyMember(s *v1alpha1.StatefulPod) bool {
	if s == nil {
		return false
	}
	_, idle := snap.idleIndices(s.Spec.Set)
	if len(snap.wanted[s.Spec.Set])+idle > 1 {
		return false
	}
	// The members of one database may be in several sets, and only a policy that sees them can tell.
	isOfOtherSet := func(other *v1alpha1.StatefulPod) bool { return other.Spec.Set != s.Spec.Set }
	set := snap.sets[s.Spec.Set]
	return set == nil || !copies.PolicySeesMembers(set) || !snap.anyOtherPod(s, isOfOtherSet)
}
