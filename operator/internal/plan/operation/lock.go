package operation

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/copies"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/waitreason"
	"assent.dev/assent/operator/internal/model/workload"
)

// lock names the Operation that has exclusive use of an index.
type lock struct {
	operation string
	kind      v1alpha1.OperationType
	pod       string
	// by is nil when the Operation is not in the cache.
	by *instance
}

// lockOn returns the lock on an index, or nil if the index is free. A swap holds the lock while the index has two
// StatefulPods. Otherwise the grant on the oldest StatefulPod holds it, until that grant's instance has ended.
func (snap *snapshot) lockOn(key indexKey) *lock {
	list := snap.byIndex[key]
	if len(list) == 0 {
		return nil
	}
	for _, i := range snap.swaps[key] {
		if len(list) > 1 && !i.status.state.Ended() && i.replacement.statefulPod != nil {
			return &lock{i.op.Name, v1alpha1.SwapPods, i.spec.Pod, i}
		}
	}
	s := list[0]
	g := s.Spec.Grant
	if g == nil {
		return nil
	}
	if snap.isComplete(g.Operation) && !spodstate.HasOpenGrant(s) {
		return nil
	}
	current := &lock{g.Operation, g.Type, s.Name, snap.instanceOf(g.Operation, s.Name)}
	switch {
	case current.by != nil && current.by.status.state.Ended():
		return nil
	case current.by != nil:
		return current
	case !spodstate.HasOpenGrant(s):
		return nil
	case snap.in.OperationsGone[g.Operation] && spodstate.EvidenceOf(s, snap.pods[s.Name]) == spodstate.Acted:
		return nil
	}
	return current
}

// yieldsLockTo reports whether the instance that holds the lock gives it up to another instance that is approved. It does where it
// would otherwise wait for a Pod that may never be available. It never does while it is Acting, and a swap or a nil holder never does.
func (snap *snapshot) yieldsLockTo(holder, to *instance) bool {
	kind := to.op.Spec.Type
	removesForGood := kind == v1alpha1.SwapPods || kind == v1alpha1.ScaleIn
	switch {
	case holder == nil || holder.op.Spec.Type == v1alpha1.SwapPods:
		return false
	case holder.status.state == v1alpha1.Holding:
		return removesForGood
	case holder.status.state == v1alpha1.Verifying && !snap.isAvailable(holder.old.statefulPod):
		s := &holder.old.statefulPod.Spec
		target := &to.op.Spec.Target
		keepsRevision := holder.op.Spec.Type == v1alpha1.Disrupt || holder.op.Spec.Cause == v1alpha1.CauseRestore
		changesPod := s.Revision != target.Revision || s.Restart != target.Restart
		repairs := kind == v1alpha1.Deployment && keepsRevision && changesPod
		return removesForGood || kind == v1alpha1.Disrupt || repairs
	}
	return false
}

// restoresSwapReplacement reports whether the instance only recreates the lost replacement of the swap that holds the lock.
func restoresSwapReplacement(i *instance, current *lock) bool {
	return i.op.Spec.Cause == v1alpha1.CauseRestore && current.kind == v1alpha1.SwapPods && current.pod != i.spec.Pod
}

// mayOverwriteGrant reports whether an instance may overwrite the StatefulPod's grant. The grant must be the instance's own, or
// yield to it, or belong to an instance whose end is recorded. Until that record, the grant is the only evidence. The grant of a deleted
// Operation may be overwritten too, and so may the finished grant of a swap's replacement: the lock is on the old StatefulPod.
func (snap *snapshot) mayOverwriteGrant(s *v1alpha1.StatefulPod, by *instance) bool {
	g := s.Spec.Grant
	if g == nil {
		return true
	}
	if i := snap.instanceOf(g.Operation, s.Name); i != nil {
		isFinishedReplacement := i.old.statefulPod != s && !spodstate.HasOpenGrant(s)
		return i == by || isFinishedReplacement || i.storedStatus.State.Ended() || snap.yieldsLockTo(i, by)
	}
	return snap.in.OperationsGone[g.Operation]
}

// firstObstacle returns why a waiting instance is neither sent to the ACM nor granted, whatever the policy would decide.
// The reason has no code if there is no obstacle. The functions named ...Obstacle all follow that convention.
func (snap *snapshot) firstObstacle(i *instance) v1alpha1.Reason {
	if why := snap.applicationObstacle(i); why.Code != "" {
		return why
	}
	if why := cmp.Or(snap.missingPolicyObstacle(i), snap.creationRightObstacle(i)); why.Code != "" {
		return why
	}
	if i.isRebuild() && i.status.stage == v1alpha1.StageRelease {
		return snap.volumeReleaseObstacle(i)
	}
	if snap.evictionLapsed(i) {
		return reasonOf(acmrequest.CodeStateChanged)
	}
	if why := snap.surgeObstacle(i); why.Code != "" {
		return why
	}
	why := cmp.Or(snap.onlyCopyObstacle(i, nil), snap.rebuildObstacle(i), snap.vetoObstacle(i), snap.outdatedDeleteObstacle(i), snap.guardedPodObstacle(i))
	if why.Code != "" {
		return why
	}
	if why := cmp.Or(snap.gateObstacle(i), snap.pendingReplacementObstacle(i), snap.closedWayObstacle(i)); why.Code != "" {
		return why
	}
	if why := snap.turnObstacle(i); why.Code != "" {
		return why
	}
	if why := snap.evictionObstacle(i); why.Code != "" {
		return why
	}
	return snap.noOpenNodeObstacle(i)
}

// FinalizerGiveBack keeps a deleted set until give-back has released its objects, and a deleted Pod until it is renamed.
// Its name tells a user who finds either stuck what to do.
const FinalizerGiveBack = "assent.dev/run-give-back-again"

// isRenamedByGiveBack reports whether the instance is the restart that a running give-back waits for. That command is the consent to this one
// restart of a paused set. Resuming the set instead would release all its other steps.
func (i *instance) isRenamedByGiveBack() bool {
	pod := i.old.pod
	if i.op.Spec.Type != v1alpha1.Deployment || pod == nil {
		return false
	}
	return slices.Contains(pod.Finalizers, FinalizerGiveBack) && i.op.Spec.Target.Revision == i.old.statefulPod.Spec.Revision
}

// noteRename adds the Pod to renaming if give-back has stopped it.
func (snap *snapshot) noteRename(pod *corev1.Pod) {
	if pod.DeletionTimestamp == nil || !slices.Contains(pod.Finalizers, FinalizerGiveBack) {
		return
	}
	if index, ok := v1alpha1.IndexOf(pod.Labels); ok {
		snap.renaming[indexKey{pod.Labels[v1alpha1.LabelSet], index}] = pod.Name
	}
}

// isPaused reports whether spec.paused holds the instance.
func (i *instance) isPaused() bool {
	if i.set == nil || i.isRenamedByGiveBack() {
		return false
	}
	paused := i.set.Spec.Paused
	return paused == v1alpha1.PausedAll || (paused == v1alpha1.PausedRollout && i.op.Spec.Type == v1alpha1.Deployment)
}

// applicationObstacle returns an obstacle from the application's own state: sets that disagree, a pause, another Operation's lock,
// or a limit for the Operation's type.
func (snap *snapshot) applicationObstacle(i *instance) v1alpha1.Reason {
	if snap.conflict != "" {
		return v1alpha1.Reason{Code: acmrequest.CodeConflict, Message: snap.conflict}
	}
	if i.isPaused() {
		return v1alpha1.Reason{Code: acmrequest.CodePaused, Message: fmt.Sprintf("set %s is paused (%s); remove %s to go on", i.set.Name, i.set.Spec.Paused, i.set.PausedBy())}
	}
	// The index's PVs may be split between two names, so a later pod would miss some of them.
	if pod := snap.renaming[i.indexKey()]; pod != "" {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
			"give-back is renaming %s and its PVCs; if that command has ended, run it again: kubectl assent give-back %s", pod, i.op.Spec.Set)}
	}
	current := snap.lockOn(i.indexKey())
	lockedByOther := current != nil && current.operation != i.op.Name
	if lockedByOther && !snap.yieldsLockTo(current.by, i) && !restoresSwapReplacement(i, current) {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf("Operation %s is changing the pod; waiting for it to end", current.operation)}
	}
	name := i.podName(i.status.forReplacement)
	if i.statefulPod() == nil && snap.foreignNames[name] {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
			"StatefulPod %s exists and is not this set's; waiting until it is adopted or deleted", name)}
	}
	switch i.op.Spec.Type {
	case v1alpha1.ScaleOut:
		return snap.lowerIndexObstacle(i)
	case v1alpha1.ScaleIn:
		return snap.otherScaleInObstacle(i)
	case v1alpha1.Deployment:
		if why := snap.deletedPVCObstacle(i); why.Code != "" {
			return why
		}
		return cmp.Or(snap.refusedPodObstacle(i), snap.scalingObstacle(i))
	case v1alpha1.Disrupt:
		if i.isRebuild() {
			break
		}
		if why := snap.deletedPVCObstacle(i); why.Code != "" {
			return why
		}
		return snap.wholeNodeObstacle(i)
	case v1alpha1.SwapPods:
		if !i.status.forReplacement && i.set != nil && reattachesPVCs(i.set, i.old.statefulPod) {
			if why := snap.deletedPVCObstacle(i); why.Code != "" {
				return why
			}
		}
		return cmp.Or(missingReplacementObstacle(i), snap.maxSwapsObstacle(i))
	}
	return v1alpha1.Reason{}
}

// missingReplacementObstacle keeps the old pod of a swap while the replacement has lost its Pod. A policy would take that for a swap
// whose old pod leaves first, and ask for no proof of a new copy.
func missingReplacementObstacle(i *instance) v1alpha1.Reason {
	if !i.replacementWasAvailable() || i.replacement.pod != nil || i.old.pod == nil || i.op.Spec.Cause == v1alpha1.CauseNodeLost {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf("the replacement %s has no Pod; waiting until it is back", i.replacementName())}
}

// deletedPVCObstacle blocks a step while one of the pod's PVCs is terminating. Only the running Pod keeps such a PVC alive, so the next
// Pod would not find its data. Two cases are not blocked: an update in place, which does not stop the Pod, and a spare copy of a workload
// with an owner, since an operator replaces a member by deleting first the PVC, then the pod.
func (snap *snapshot) deletedPVCObstacle(i *instance) v1alpha1.Reason {
	s := i.statefulPod()
	if s == nil || i.currentPod() == nil || i.status.stage == v1alpha1.StageUpdate {
		return v1alpha1.Reason{}
	}
	if r := spodstate.ActiveRebuild(s); r != nil && r.Started {
		return v1alpha1.Reason{} // the rebuild has deleted the PVCs, and keeps their PVs
	}
	terminating := spodstate.TerminatingPVCs(s)
	if terminating == "" {
		return v1alpha1.Reason{}
	}
	if workload.FactsOf(i.set).Owned {
		if verdict, _ := snap.membersFor(i).Judge(snap.proofOf(i, nil)); verdict == copies.Proven {
			return v1alpha1.Reason{}
		}
	}
	return v1alpha1.Reason{Code: acmrequest.CodePVCDeleted, Message: terminating + "; " + waitreason.PVCDeletedAdvice}
}

// noteScaleIn adds the StatefulPod's index to scaledIn if its grant is for a scale-in.
func (snap *snapshot) noteScaleIn(s *v1alpha1.StatefulPod) {
	if g := s.Spec.Grant; g != nil && g.Type == v1alpha1.ScaleIn {
		snap.scaledIn = append(snap.scaledIn, indexKey{s.Spec.Set, s.Spec.Index})
	}
}

// otherScaleInObstacle blocks a scale-in while another one holds a lock in the set: a set loses one pod at a time.
func (snap *snapshot) otherScaleInObstacle(i *instance) v1alpha1.Reason {
	for _, key := range snap.scaledIn {
		if key.set != i.op.Spec.Set || key.index == i.spec.Index {
			continue
		}
		if current := snap.lockOn(key); current != nil && current.kind == v1alpha1.ScaleIn {
			message := fmt.Sprintf("Operation %s removes %s; a set scales in one pod at a time, so this pod waits for that to end", current.operation, current.pod)
			if s := i.statefulPod(); s != nil && snap.isDown(s) {
				// The policy may hold the other one because this pod is down, and nobody repairs a pod that is not wanted.
				message += "; to have this pod repaired first, scale out again"
			}
			return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: message}
		}
	}
	return v1alpha1.Reason{}
}
