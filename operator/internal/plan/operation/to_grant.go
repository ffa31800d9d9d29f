package operation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// maxPending is how many grants may wait to be acted on at once. More would run out before their turn comes; their
// approvals are held meanwhile.
const maxPending = 100

// grant plans to record the approvals that were received: each once, if it still fits what is seen.
func (snap *snapshot) grant(p *Plan) {
	pending := 0
	for _, i := range snap.instances {
		if i.status.state == v1alpha1.Granted {
			pending++
		}
		if i.status.todo == todoBring {
			p.Grants = append(p.Grants, snap.bring(i))
		}
	}
	held := snap.receivedApprovals()
	for i := range held {
		h := &held[i]
		inst := snap.instanceOf(h.Operation, h.Pod)
		if inst == nil || inst.status.state.Ended() {
			p.Void = append(p.Void, h.Decision)
			continue
		}
		if snap.recorded(inst, h) {
			p.Recorded = append(p.Recorded, h.Decision)
			continue
		}
		if inst.status.state.InFlight() || inst.status.todo != todoNothing {
			p.Void = append(p.Void, h.Decision)
			continue
		}
		if snap.putOff(p, inst, h) {
			continue
		}
		if inst.isRebuild() && h.Stage == v1alpha1.StageRelease {
			p.Adjustments = append(p.Adjustments, releaseOldVolumes(inst, h))
			continue
		}
		if s := inst.carrier(); s != nil && !snap.replaceable(s, inst) || pending+len(p.Grants) >= maxPending {
			continue
		}
		p.Grants = append(p.Grants, snap.record(inst, h))
	}
}

// receivedApprovals returns the approvals that are not recorded yet, in the order of their decisions.
func (snap *snapshot) receivedApprovals() []approval.Held {
	var held []approval.Held
	for i := range snap.in.Held {
		if snap.in.Held[i].Phase == approval.Received {
			held = append(held, snap.in.Held[i])
		}
	}
	slices.SortFunc(held, func(a, b approval.Held) int { return strings.Compare(a.Decision, b.Decision) })
	return held
}

// putOff voids or keeps an approval that cannot be recorded now, and says whether it did.
func (snap *snapshot) putOff(p *Plan, i *instance, h *approval.Held) bool {
	if snap.inPrecheck(i) && h.Type == snap.askedType(i) {
		snap.endPrecheck(i, h.Deadline)
		p.Void = append(p.Void, h.Decision)
		return true
	}
	if snap.precheckExpired(i) {
		snap.repeatPrecheck(i)
		p.Void = append(p.Void, h.Decision)
		return true
	}
	why, keep := snap.against(i, h), false
	if why.Code == "" {
		why, keep = snap.tooEarly(i, h)
	}
	if why.Code == "" {
		return false
	}
	if i.lastDecision = systemDeferral(i.lastDecision, why); keep {
		i.lastDecision.Needs = h.Needs
	} else {
		p.Void = append(p.Void, h.Decision)
	}
	return true
}

// carrier is the StatefulPod that records the stage's grant. For adding a swap's replacement that is the old
// StatefulPod, which has the lock.
func (i *instance) carrier() *v1alpha1.StatefulPod {
	if i.status.next && i.status.stage == v1alpha1.StageAdd {
		return i.old.statefulPod
	}
	return i.statefulPod()
}

// recorded says whether the approval is seen to be stored.
func (snap *snapshot) recorded(i *instance, h *approval.Held) bool {
	for _, s := range []*v1alpha1.StatefulPod{i.old.statefulPod, i.next.statefulPod} {
		g := grantOf(s)
		if g != nil && g.Decision == h.Decision && g.Session == snap.in.Session && statefulpod.Open(s) {
			return true
		}
	}
	return false
}

// against says why an approval no longer fits. Everything has to be as it was when the approval was requested.
func (snap *snapshot) against(i *instance, h *approval.Held) v1alpha1.Reason {
	s, pod := i.statefulPod(), i.pod()
	undoes := i.status.next && h.Stage == v1alpha1.StageRemove
	switch {
	case h.Expired(snap.in.Now):
		return reasonOf(acmrequest.CodeGrantExpired)
	case i.desiredChange != changeDesired && !undoes && !i.arrived(), h.Stage != i.status.stage, h.Pod != i.ref.Pod, i.set == nil:
		return reasonOf(acmrequest.CodeStateChanged)
	case h.Policy != i.set.Spec.Policy, h.ACM != i.set.ACMName(), h.Type != snap.askedType(i), h.Rebuild != snap.askedAsRebuild(i):
		return reasonOf(acmrequest.CodeStateChanged)
	case pod == nil && h.PodUID != "", pod != nil && string(pod.UID) != h.PodUID:
		return reasonOf(acmrequest.CodeStateChanged)
	case s != nil && used(s, h.Decision), i.carrier() != nil && used(i.carrier(), h.Decision):
		return v1alpha1.Reason{Code: acmrequest.CodeMalformed, Message: fmt.Sprintf("the ACM used decision id %s twice", h.Decision)}
	}
	if why := snap.obstacle(i); why.Code != "" {
		return why
	}
	down := snap.down(s)
	if h.PodDown && !down {
		return reasonOf(acmrequest.CodeStateChanged)
	}
	if why := snap.full(i, h.Stage, down); why != "" {
		return v1alpha1.Reason{Code: acmrequest.CodeCapFull, Message: why}
	}
	if snap.predatesLoss(h, down) {
		return reasonOf(acmrequest.CodeCapFull)
	}
	return v1alpha1.Reason{}
}

// arrived says whether a swap's replacement has been available, so that there is no way back.
func (i *instance) arrived() bool {
	v := view{next: i.next}
	return v.arrived()
}

// costs says whether a stage costs the pod's availability.
func costs(s v1alpha1.Stage) bool {
	return s == v1alpha1.StageDrain || s == v1alpha1.StageUpdate || s == v1alpha1.StageRemove
}

// down says whether the StatefulPod does not serve, for another reason than that it was taken out of service. A Pod
// that is Ready does, whether or not it counts as available yet.
func (snap *snapshot) down(s *v1alpha1.StatefulPod) bool {
	return s == nil || !s.Spec.OutOfService && !statefulpod.Ready(snap.pods[s.Name])
}

func grantOf(s *v1alpha1.StatefulPod) *v1alpha1.Grant {
	if s == nil {
		return nil
	}
	return s.Spec.Grant
}

// used says whether a decision's name is taken: a second grant of that name would look finished before it began.
func used(s *v1alpha1.StatefulPod, decision string) bool {
	g := s.Spec.Grant
	return s.Status.Acted == decision || s.Status.Finished == decision || g != nil && g.Decision == decision
}

// record creates the grant and counts it against the caps, so that the next approval sees it. The lock is taken by marking the
// instance: a second approval for the same index finds it busy.
func (snap *snapshot) record(i *instance, h *approval.Held) Grant {
	s := i.carrier()
	if s == nil {
		s = newStatefulPod(i)
	} else {
		s = s.DeepCopy()
	}
	down := snap.down(i.statefulPod())
	g := &v1alpha1.Grant{
		Operation: i.op.Name, Type: i.op.Spec.Type, Stage: h.Stage, Decision: h.Decision, Session: snap.in.Session, Previous: previous(s),
	}
	s.Spec.Grant, g.Evicts = g, h.Stage == v1alpha1.StageRemove && snap.evicts(i)
	g.NearDeadline = g.Evicts && snap.nearDeadline(i)
	if takesDown(h.Stage, s.Spec.OutOfService) {
		s.Spec.TakenDownAt = snap.withTakeDown(s.Spec.TakenDownAt, h.At)
	}
	if h.Stage == v1alpha1.StageAdd && i.status.next {
		g.Replacement = i.nextName()
	} else {
		s.Spec.Parameters = maps.Clone(h.Parameters)
		i.become(s, h.Stage)
	}
	if costs(h.Stage) {
		g.Repair = down
		snap.caps.miss(snap.counts(i))
	}
	if pod := i.pod(); pod != nil && h.Stage != v1alpha1.StageAdd {
		g.PodUID = string(pod.UID)
	}
	snap.markRebuildGrant(i, s)
	snap.take(i, s)
	return Grant{
		StatefulPod: s, Operation: i.op, Ref: i.ref, Stage: h.Stage, Decision: h.Decision, Deadline: h.Deadline,
		ConfirmAbsent: i.op.Spec.Type == v1alpha1.ScaleIn, ConfirmLost: i.op.Spec.Cause == v1alpha1.CauseRestore,
		Set: i.set.Name, Index: i.spec.Index, Warnings: h.Warnings,
	}
}

// take lets what is planned next see the lock.
func (snap *snapshot) take(i *instance, s *v1alpha1.StatefulPod) {
	snap.noteScaleIn(s)
	list := slices.Clone(snap.byIndex[i.indexKey()])
	at := slices.IndexFunc(list, func(o *v1alpha1.StatefulPod) bool { return o.Name == s.Name })
	if at < 0 {
		snap.byIndex[i.indexKey()] = append(list, s)
		return
	}
	list[at] = s
	snap.byIndex[i.indexKey()] = list
}

// bring writes a swap's replacement, under the approval recorded on the old StatefulPod.
func (snap *snapshot) bring(i *instance) Grant {
	lock, h := i.old.statefulPod.Spec.Grant, i.old.approval
	s := i.next.statefulPod
	if s == nil {
		s = newStatefulPod(i)
	} else {
		s = s.DeepCopy()
	}
	s.Spec.Grant = &v1alpha1.Grant{
		Operation: i.op.Name, Type: i.op.Spec.Type, Stage: v1alpha1.StageAdd, Decision: lock.Decision, Session: snap.in.Session, Previous: previous(s),
	}
	s.Spec.Parameters = maps.Clone(h.Parameters)
	i.become(s, v1alpha1.StageAdd)
	return Grant{
		StatefulPod: s, Operation: i.op, Ref: i.ref, Stage: v1alpha1.StageAdd, Decision: lock.Decision, Deadline: h.Deadline, Set: i.set.Name, Index: i.spec.Index,
	}
}
