package operation

import (
	"cmp"
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// lock is who executes on an index.
type lock struct {
	operation string
	kind      v1alpha1.OperationType
	pod       string
	// by is nil when the Operation is not seen.
	by *instance
}

// holder is the holder of the index's lock; nil when the lock is free. A swap holds it while the index has two
// StatefulPods. Otherwise the grant on the oldest StatefulPod holds it, until that grant's instance has ended.
func (snap *snapshot) holder(place indexKey) *lock {
	list := snap.byIndex[place]
	if len(list) == 0 {
		return nil
	}
	for _, i := range snap.swaps[place] {
		if len(list) > 1 && !i.status.state.Ended() && i.next.statefulPod != nil {
			return &lock{i.op.Name, v1alpha1.SwapPods, i.spec.Pod, i}
		}
	}
	s := list[0]
	g := s.Spec.Grant
	if g == nil || snap.over(g.Operation) && !statefulpod.Open(s) {
		return nil
	}
	held := &lock{g.Operation, g.Type, s.Name, snap.instanceOf(g.Operation, s.Name)}
	switch {
	case held.by != nil && held.by.status.state.Ended():
		return nil
	case held.by != nil:
		return held
	case !statefulpod.Open(s):
		return nil
	case snap.in.OperationsGone[g.Operation] && statefulpod.EvidenceOf(s, snap.pods[s.Name]) == statefulpod.Acted:
		return nil
	}
	return held
}

// yields says whether an instance that holds the lock gives way to another that is approved: where going on would mean to
// wait for a Pod that may never be available, and never while an act is under way.
func (snap *snapshot) yields(held, to *instance) bool {
	kind := to.op.Spec.Type
	forever := kind == v1alpha1.SwapPods || kind == v1alpha1.ScaleIn
	switch {
	case held == nil || held.op.Spec.Type == v1alpha1.SwapPods:
		return false
	case held.status.state == v1alpha1.Holding:
		return forever
	case held.status.state == v1alpha1.Verifying && !snap.up(held.old.statefulPod):
		s, target := &held.old.statefulPod.Spec, &to.op.Spec.Target
		asItWas := held.op.Spec.Type == v1alpha1.Disrupt || held.op.Spec.Cause == v1alpha1.CauseRestore
		repairs := kind == v1alpha1.Deployment && asItWas && (s.Revision != target.Revision || s.Restart != target.Restart)
		return forever || kind == v1alpha1.Disrupt || repairs
	}
	return false
}

// restores says whether the instance only brings back what a swap under way needs: its replacement, which was lost.
func restores(i *instance, held *lock) bool {
	return i.op.Spec.Cause == v1alpha1.CauseRestore && held.kind == v1alpha1.SwapPods && held.pod != i.spec.Pod
}

// replaceable says whether an instance may overwrite the StatefulPod's grant. The grant must be the instance's own, or
// yield to it, or belong to an instance whose end is recorded. Until that record, the grant is the only evidence.
func (snap *snapshot) replaceable(s *v1alpha1.StatefulPod, by *instance) bool {
	g := s.Spec.Grant
	if g == nil {
		return true
	}
	if i := snap.instanceOf(g.Operation, s.Name); i != nil {
		lockElsewhere := i.old.statefulPod != s && !statefulpod.Open(s)
		return i == by || lockElsewhere || i.before.State.Ended() || snap.yields(i, by)
	}
	return snap.in.OperationsGone[g.Operation]
}

// obstacle says what keeps a waiting instance from being asked about or granted, whatever the ACM says.
func (snap *snapshot) obstacle(i *instance) v1alpha1.Reason {
	if why := snap.inTheWay(i); why.Code != "" {
		return why
	}
	if why := snap.policyMissing(i); why.Code != "" {
		return why
	}
	if i.isRebuild() && i.status.stage == v1alpha1.StageRelease {
		return snap.holdsRelease(i)
	}
	if snap.evictionLapsed(i) {
		return reasonOf(acmrequest.CodeStateChanged)
	}
	if why := cmp.Or(snap.keepsOnlyCopy(i), snap.heldByRebuild(i), snap.vetoed(i), snap.deletionRequestOutdated(i), snap.doesAsAsked(i)); why.Code != "" {
		return why
	}
	if why := snap.outOfTurn(i); why.Code != "" {
		return why
	}
	if why := snap.mayEvict(i); why.Code != "" {
		return why
	}
	return snap.hasPlace(i)
}

// inTheWay is what the application itself puts in the way.
func (snap *snapshot) inTheWay(i *instance) v1alpha1.Reason {
	if snap.conflict != "" {
		return v1alpha1.Reason{Code: acmrequest.CodeConflict, Message: snap.conflict}
	}
	if i.set != nil {
		paused := i.set.Spec.Paused
		if paused == v1alpha1.PausedAll || paused == v1alpha1.PausedRollout && i.op.Spec.Type == v1alpha1.Deployment {
			return v1alpha1.Reason{Code: acmrequest.CodePaused, Message: fmt.Sprintf("set %s is paused (%s); remove %s to go on", i.set.Name, paused, i.set.PausedBy())}
		}
	}
	if held := snap.holder(i.indexKey()); held != nil && held.operation != i.op.Name && !snap.yields(held.by, i) && !restores(i, held) {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf("Operation %s has the pod; asked once that has ended", held.operation)}
	}
	if name := i.named(i.status.next); i.statefulPod() == nil && snap.others[name] {
		return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: fmt.Sprintf(
			"StatefulPod %s exists and is not this set's; asked once it is, or is gone", name)}
	}
	switch i.op.Spec.Type {
	case v1alpha1.ScaleOut:
		return snap.lowerFirst(i)
	case v1alpha1.ScaleIn:
		return snap.oneLeaves(i)
	case v1alpha1.Deployment:
		if why := keepsData(i); why.Code != "" {
			return why
		}
		return snap.hasSuccessor(i)
	case v1alpha1.Disrupt:
		if i.isRebuild() {
			break
		}
		if why := keepsData(i); why.Code != "" {
			return why
		}
		return snap.wholeNode(i)
	case v1alpha1.SwapPods:
		if !i.status.next && i.set != nil && reattaches(i.set, i.old.statefulPod) {
			if why := keepsData(i); why.Code != "" {
				return why
			}
		}
		return snap.fewSwaps(i)
	}
	return v1alpha1.Reason{}
}

// keepsData: a pod that is to come back, or its successor, finds its volumes again. Somebody may have deleted a PVC, which the
// running Pod alone keeps alive. An update in place does not stop the Pod. An operator replaces a member that way: first the PVC, then the pod.
func keepsData(i *instance) v1alpha1.Reason {
	s := i.statefulPod()
	if s == nil || i.pod() == nil || i.status.stage == v1alpha1.StageUpdate || workload.FactsOf(i.set).Owned {
		return v1alpha1.Reason{}
	}
	if r := statefulpod.ActiveRebuild(s); r != nil && r.Started {
		return v1alpha1.Reason{} // the rebuild has deleted them, and keeps their PVs
	}
	terminating := statefulpod.TerminatingClaims(s)
	if terminating == "" {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodeClaimDeleted, Message: terminating + "; " + waitreason.ClaimDeletedAdvice}
}

func (snap *snapshot) noteScaleIn(s *v1alpha1.StatefulPod) {
	if g := s.Spec.Grant; g != nil && g.Type == v1alpha1.ScaleIn {
		snap.scaledIn = append(snap.scaledIn, indexKey{s.Spec.Set, s.Spec.Index})
	}
}

// oneLeaves: a set loses one pod at a time.
func (snap *snapshot) oneLeaves(i *instance) v1alpha1.Reason {
	for _, place := range snap.scaledIn {
		if place.set != i.op.Spec.Set || place.index == i.spec.Index {
			continue
		}
		if held := snap.holder(place); held != nil && held.kind == v1alpha1.ScaleIn {
			message := fmt.Sprintf("Operation %s removes %s; a set loses one pod at a time, so this is asked once that has ended", held.operation, held.pod)
			if s := i.statefulPod(); s != nil && snap.down(s) {
				// The policy may hold the other one because this pod is down, and nobody repairs a pod that is not wanted.
				message += "; to have this pod repaired first, scale out again"
			}
			return v1alpha1.Reason{Code: acmrequest.CodePodBusy, Message: message}
		}
	}
	return v1alpha1.Reason{}
}
