package operation

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// A swap has two StatefulPods. The grant on the old one is the lock, whatever the stage, until that StatefulPod is
// gone. The new one carries a grant of its own, of the same decision, for its Pod.
//
//	AddFirst:     add new -> (drain old) -> remove old -> (release its claims)
//	RemoveFirst:  (drain old) -> remove old -> add new -> (release the old one's claims)
//
// Once the replacement has been available, the swap only goes forward. If it is called off earlier, the old pod stays
// or comes back, and the replacement is removed. That removal needs an approval if the replacement has a Pod.
//
// A swap is one instance because each rule reads both StatefulPods. A scale-out plus a scale-in would need the same rules, and a
// handover of the lock that survives a crash.
func swap(v view) status {
	g := v.own()
	switch {
	case v.statefulPod == nil && !v.absent:
		return status{state: v1alpha1.Waiting, stage: v1alpha1.StageAdd, next: true}
	case v.statefulPod == nil && v.next.statefulPod != nil:
		return status{state: v1alpha1.Succeeded, stage: v1alpha1.StageRemove}
	case v.statefulPod == nil:
		return status{state: v1alpha1.Withdrawn, stage: v.beforeStage}
	case g == nil:
		return swapUnlocked(v)
	case g.Replacement != "":
		return swapComing(v)
	case g.Stage == v1alpha1.StageDrain && !statefulpod.Open(v.statefulPod):
		return v.leave()
	case !statefulpod.Open(v.statefulPod):
		// Its PVCs are deleted, or it runs again because the swap was called off before the replacement was added.
		return single(v)
	}
	return swapLeaving(v)
}

// maxStranded limits the replacements that are tried for one pod. The storage may have no other place, and each try
// leaves PVCs behind.
const maxStranded = 5

// stranded says whether the replacement can never run: its volumes are usable only on nodes that it avoids. That
// happens with volumeBindingMode Immediate. The volumes of a further replacement may land elsewhere. If the old pod
// went first, there is nothing to go back to.
func (i *instance) stranded() bool {
	n := i.next.statefulPod
	return n != nil && n.Status.Node == "" && n.Status.NodeBound && !removesFirst(i.set) && i.spec.Replacement-i.spec.Incarnation < maxStranded
}

// undone says whether the replacement was removed again before the old pod left. A further replacement needs a new
// Operation.
func (v *view) undone() bool {
	return !v.rules.removeFirst && v.next.statefulPod == nil && v.beforeStage == v1alpha1.StageRemove
}

// arrived says whether the replacement has been available: then there is no way back.
func (v *view) arrived() bool {
	return v.next.statefulPod != nil && v.next.statefulPod.Status.EverAvailable && v.next.statefulPod.Spec.State == v1alpha1.Running
}

// swapUnlocked has no grant on the old StatefulPod: it has not begun, or a grant was taken back.
func swapUnlocked(v view) status {
	s, n := &v.statefulPod.Spec, v.next
	switch {
	case v.before.InFlight() && statefulpod.Open(v.statefulPod):
		return status{state: v1alpha1.Superseded, stage: v.beforeStage, by: s.Grant.Operation}
	case v.arrived():
		return v.leave()
	case v.desiredChange == changeCalledOff && n.statefulPod != nil:
		return v.undo()
	case v.desiredChange == changeCalledOff && s.State == v1alpha1.Stopped && !statefulpod.Open(v.statefulPod):
		return status{state: v1alpha1.Holding, stage: v1alpha1.StageRemove, todo: todoResume}
	case v.desiredChange == changeCalledOff, v.undone():
		return status{state: v1alpha1.Withdrawn, stage: v1alpha1.StageAdd}
	case v.rules.removeFirst && s.State == v1alpha1.Running:
		return v.leave()
	}
	if v.beingAdded() {
		st := single(v.about(n, v1alpha1.ScaleOut))
		st.next = true
		return st
	}
	if v.rules.handOverFirst && n.statefulPod == nil {
		// In the stage remove, the swap would count as undone afterwards.
		return status{state: v1alpha1.Waiting, stage: v1alpha1.StageDrain, precheck: true}
	}
	return v.wait(v1alpha1.StageAdd, true)
}

// beingAdded says whether the replacement has an open grant. Without the lock of the same decision, a former leader wrote it
// after its lock was taken back. That grant ends first.
func (v *view) beingAdded() bool {
	g := v.next.own(v.operation)
	return g != nil && g.Stage == v1alpha1.StageAdd && statefulpod.Open(v.next.statefulPod)
}

// leave asks for the old StatefulPod's departure.
func (v *view) leave() status {
	if v.canLeaveService() {
		return v.wait(v1alpha1.StageDrain, false)
	}
	return v.wait(v1alpha1.StageRemove, false)
}

// retire clears away the old StatefulPod once its Pod is gone: first its PVCs, if the set deletes them.
func (v *view) retire() status {
	if v.rules.deletesPVCs {
		return v.wait(v1alpha1.StageRelease, false)
	}
	return status{state: v1alpha1.Acting, stage: v1alpha1.StageRemove, todo: todoRemove}
}

// undo removes the replacement, which nobody wants anymore. Without a Pod nobody is asked.
func (v *view) undo() status {
	n := v.next
	g := n.statefulPod.Spec.Grant
	leaving := g != nil && g.Operation == v.operation && g.Stage == v1alpha1.StageRemove && statefulpod.Open(n.statefulPod)
	switch {
	case leaving:
		st := underGrant(v.about(n, v1alpha1.ScaleIn))
		st.next = true
		return st
	case n.pod == nil:
		return status{state: v1alpha1.Acting, stage: v1alpha1.StageRemove, next: true, todo: todoRemove}
	}
	return v.wait(v1alpha1.StageRemove, true)
}

// about views one side of the swap as an instance of its own.
func (v *view) about(h side, kind v1alpha1.OperationType) view {
	part := *v
	part.side, part.kind, part.desiredChange, part.before, part.next = h, kind, changeDesired, "", side{}
	part.rules.deletesPVCs = false
	return part
}

// swapComing has its lock, and the replacement is being brought.
func swapComing(v view) status {
	lock, n := v.statefulPod.Spec.Grant, v.next
	st := status{state: v1alpha1.Granted, stage: v1alpha1.StageAdd, next: true}
	brought := n.statefulPod != nil && n.statefulPod.Spec.Grant != nil && n.statefulPod.Spec.Grant.Decision == lock.Decision
	switch {
	case v.arrived() && v.rules.removeFirst:
		return v.retire()
	case v.arrived():
		return v.leave()
	case !brought && v.desiredChange == changeCalledOff && n.statefulPod != nil:
		return v.undo()
	case !brought && v.undone():
		return status{state: v1alpha1.Granted, stage: v1alpha1.StageRemove, todo: todoReturn, certain: true, code: acmrequest.CodeStateChanged}
	case !brought && v.mayBring() && !v.beingAdded():
		st.todo = todoBring
		return st
	case !brought:
		return status{state: v1alpha1.Granted, stage: v1alpha1.StageAdd, todo: todoReturn, certain: true, code: acmrequest.CodeGrantExpired}
	}
	coming := single(v.about(n, v1alpha1.ScaleOut))
	if v.desiredChange == changeCalledOff && coming.todo == todoNothing && coming.state == v1alpha1.Verifying {
		return v.undo()
	}
	if v.desiredChange == changeCalledOff && coming.todo == todoNothing && n.approval != nil && n.approval.Revocable() {
		coming.todo, coming.code = todoReturn, acmrequest.CodeStateChanged
	}
	if coming.state == v1alpha1.Succeeded {
		coming.state = v1alpha1.Verifying // seen as finished before it is seen as available
	}
	coming.stage, coming.next = v1alpha1.StageAdd, true
	return coming
}

// mayBring says whether the approval behind the lock can still be acted on.
func (v *view) mayBring() bool {
	g := v.statefulPod.Spec.Grant
	return g.Session == v.session && v.desiredChange == changeDesired && v.approval != nil && v.approval.Revocable() && !v.approval.Expired(v.now)
}

// swapLeaving has a grant for the old StatefulPod's departure.
func swapLeaving(v view) status {
	forward := v
	if v.arrived() {
		forward.desiredChange = changeDesired
	}
	gone := v.pod == nil && v.statefulPod.Spec.State == v1alpha1.Stopped
	back := v.pod != nil && v.pod.DeletionTimestamp == nil && v.statefulPod.Spec.State == v1alpha1.Running
	acted := v.statefulPod.Spec.Grant.Stage == v1alpha1.StageRemove && statefulpod.EvidenceOf(v.statefulPod, v.pod) == statefulpod.Acted
	switch {
	case v.desiredChange == changeCalledOff && back && acted && v.next.statefulPod == nil:
		// The old one was put back. It may never be available as it was, and others may be there to mend it.
		return status{state: v1alpha1.Withdrawn, stage: v1alpha1.StageRemove}
	case !gone || !acted:
		return underGrant(forward)
	case v.arrived():
		return v.retire()
	case v.desiredChange == changeCalledOff && v.next.statefulPod != nil:
		return v.undo()
	case v.desiredChange == changeCalledOff:
		return status{state: v1alpha1.Holding, stage: v1alpha1.StageRemove, todo: todoResume}
	}
	return v.wait(v1alpha1.StageAdd, true)
}
