package operation

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// checkPatience is how long an approval waits until the new volumes of another pod are identified.
const checkPatience = 5 * time.Second

// membersFor returns the members as the proof of the instance's pod counts them. The grants of this plan count.
// For a rebuild or a swap, a pod on the same node will do: the member gets new volumes elsewhere, and copies from that pod.
func (snap *snapshot) membersFor(i *instance) copies.Members {
	s := i.old.statefulPod
	isNamedPVC := func(pvc string) bool { return !slices.Contains(spodstate.PVCNames(s), pvc) }
	swapRenewsAll := i.op.Spec.Type == v1alpha1.SwapPods && !slices.ContainsFunc(storage.LocalPVCs(s), isNamedPVC)
	nodeStays := i.op.Spec.Type == v1alpha1.ScaleIn || (len(s.Status.DeletedClaims) > 0 && !snap.leavesDiskBehind(i))
	sameNodeCounts := snap.advancesRebuild(i) || swapRenewsAll || nodeStays
	return func(name string) copies.Member {
		other := snap.withGrantOfPlan(name)
		if other == nil {
			return snap.idleMember(name)
		}
		pod := snap.pods[name]
		m := snap.memberOf(other, pod)
		if !snap.isAvailable(other) || spodstate.IsChanging(other) || (!sameNodeCounts && pod.Spec.NodeName == i.diskNode()) {
			return m.Leaving()
		}
		return m
	}
}

func (snap *snapshot) memberOf(s *v1alpha1.StatefulPod, pod *corev1.Pod) copies.Member {
	m := copies.MemberOf(s, pod)
	request := snap.maintenanceRequestFor(indexKey{s.Spec.Set, s.Spec.Index})
	m.Node = snap.nodes[s.Status.Node]
	isLost := snap.in.LostNodes[s.Status.Node] || (request != nil && request.NodeGone && request.Node == s.Status.Node)
	m.NodeIsGone = isLost && NeedsNodes(snap.in) // unless the Nodes were read, one that is out of service would look deleted
	return m
}

// withGrantOfPlan returns the StatefulPod as this plan would store it, or nil if it was not read.
func (snap *snapshot) withGrantOfPlan(name string) *v1alpha1.StatefulPod {
	if s := snap.statefulPods[name]; s != nil {
		for _, planned := range snap.byIndex[indexKey{s.Spec.Set, s.Spec.Index}] {
			if planned.Name == name {
				return planned
			}
		}
	}
	return nil
}

func (snap *snapshot) idleMember(name string) copies.Member {
	for _, b := range snap.in.Idle {
		if m, found := b.members[name]; found {
			return m
		}
	}
	return copies.Member{}
}

// proofOf returns the proof about the present volumes of the instance's pod: that of the approval, or else the recorded one.
// The approval and the result may be nil.
func (snap *snapshot) proofOf(i *instance, tracked *approval.Tracked) *copies.Proof {
	record := copies.RecordOf(i.old.statefulPod)
	if tracked == nil || tracked.Copies == nil || tracked.Pod != i.spec.Pod || isUnprovenRelease(i, tracked) {
		return record.Present()
	}
	proof := snap.membersFor(i).Resolve(*tracked.Copies)
	if record != nil {
		proof.Of = record.Volumes
	}
	return &proof
}

// isUnprovenRelease reports whether the approval only says that the release of a scale-in needs the recorded proof. It may be nil.
func isUnprovenRelease(i *instance, tracked *approval.Tracked) bool {
	if i.op.Spec.Type != v1alpha1.ScaleIn || i.status.stage != v1alpha1.StageRelease {
		return false
	}
	if tracked == nil {
		return i.lastDecision.LackedProof
	}
	return tracked.Copies != nil && !tracked.Copies.Proven
}

// recordProof writes the approval's statement into the StatefulPod that gets the grant for a stop.
func (snap *snapshot) recordProof(i *instance, s *v1alpha1.StatefulPod, tracked *approval.Tracked) {
	record := copies.RecordOf(s)
	if record == nil && snap.scaleInGivesUpData(i) {
		record = &copies.Record{} // the stage release needs the proof of a pod that has only just started, too
	}
	if record != nil && tracked.Copies != nil && !i.status.forReplacement && costsAvailability(tracked.Stage) {
		record.Prove(*snap.proofOf(i, tracked))
		record.Store(&s.ObjectMeta)
	}
}

// missesProof reports whether a member without a proof may have data, although the policy proves copies.
// Such a member has run while the operator or the ACM did not see it.
func (snap *snapshot) missesProof(i *instance, tracked *approval.Tracked) bool {
	s := i.old.statefulPod
	mayHaveData := func(name string) bool {
		pvc := snap.pvcs[name]
		isBound := pvc != nil && pvc.Spec.VolumeName != "" && pvc.DeletionTimestamp == nil
		return isBound && !hasNeverServed(pvc, s, i.old.pod)
	}
	if s == nil || !slices.ContainsFunc(spodstate.PVCNames(s), mayHaveData) {
		return false
	}
	if isUnprovenRelease(i, tracked) {
		return true
	}
	for _, other := range snap.statefulPods {
		if other.Spec.Set == s.Spec.Set && copies.RecordOf(other).Present() != nil {
			return true
		}
	}
	return slices.ContainsFunc(snap.in.Idle, func(b *Block) bool { return b.set == s.Spec.Set && len(b.members) > 0 })
}

// hasNeverServed reports whether no Pod has been Ready on the PVC. The member's Pod may be nil.
// A PVC that is older than both the Pod and the StatefulPod may have had another Pod, which the operator has not seen.
func hasNeverServed(pvc *corev1.PersistentVolumeClaim, s *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	isFirstPod := pod != nil && !pvc.CreationTimestamp.Before(&pod.CreationTimestamp)
	isKnownFromStart := isFirstPod || !pvc.CreationTimestamp.Before(&s.CreationTimestamp)
	return isKnownFromStart && !s.Status.EverAvailable && !podstate.MayHaveBeenReady(pod)
}

// whyProofIsEarly returns why an approval is kept for a moment: it names a pod that has just started on new volumes. Without that pod the proof would be
// weaker for as long as the member is stopped.
func (snap *snapshot) whyProofIsEarly(i *instance, tracked *approval.Tracked) v1alpha1.Reason {
	until := tracked.At.Add(checkPatience)
	s := i.old.statefulPod
	if tracked.Copies == nil || s == nil || copies.RecordOf(s) == nil || !snap.in.Now.Before(until) {
		return v1alpha1.Reason{}
	}
	members := snap.membersFor(i)
	for _, pod := range slices.Concat(tracked.Copies.Groups...) {
		if members(pod).RunsOnNewVolumes() {
			snap.refreshAt = append(snap.refreshAt, until)
			return v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: "approved; the copy on " + pod + " is being recorded"}
		}
	}
	return v1alpha1.Reason{}
}

// mayStillGetProof reports whether the policy is asked although the recorded proof does not stand. A running member's approval brings a proof
// of its own, and the policy may first have to move its shards. Once an approval has lacked one, only a new record ends the wait.
func (snap *snapshot) mayStillGetProof(i *instance) bool {
	s := i.old.statefulPod
	runs := podstate.Ready(i.old.pod) || (i.old.pod != nil && s.Spec.OutOfService)
	// A declaration is about the pods of one set.
	seesOtherSets := i.set != nil && copies.PolicySeesMembers(i.set)
	mayHaveCopy := func(other *v1alpha1.StatefulPod) bool {
		return snap.isAvailable(other) && (seesOtherSets || other.Spec.Set == s.Spec.Set)
	}
	return runs && !i.lastDecision.LackedProof && copies.RecordOf(s) != nil && snap.anyOtherPod(s, mayHaveCopy)
}

// anyOtherPod reports whether another wanted pod of the application meets the condition. An idle pod meets any.
func (snap *snapshot) anyOtherPod(s *v1alpha1.StatefulPod, meets func(*v1alpha1.StatefulPod) bool) bool {
	for key, list := range snap.byIndex {
		for _, other := range list {
			if other.Name != s.Name && snap.desired[key].Presence == v1alpha1.Present && meets(other) {
				return true
			}
		}
	}
	return len(snap.in.Idle) > 0
}

// proofOfOldVolumes returns the proof about the volumes that the pod's rebuild replaces, or nil.
func proofOfOldVolumes(record *copies.Record, s *v1alpha1.StatefulPod) *copies.Proof {
	for _, old := range spodstate.RebuildStatus(s).OldVolumes {
		if proof := record.AboutPVC(types.UID(old.ClaimUID)); proof != nil {
			return proof
		}
	}
	return nil
}
