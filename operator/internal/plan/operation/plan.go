package operation

import (
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Make plans. The same input gives the same plan, whatever the order of its lists.
func Make(in Input) Plan {
	snap := newSnapshot(in)
	p := Plan{LastDecisions: make(map[Ref]LastDecision, len(in.LastDecisions)), Count: map[Kind]int{}, About: map[Ref]About{}}
	p.Overtaken = snap.allOvertaken()
	snap.planReturns(&p)
	snap.remove(&p)
	snap.adjust(&p)
	snap.grant(&p)
	snap.force(&p)
	snap.assignReasons(&p)
	snap.forget(&p)
	snap.show(&p)
	snap.showPolicy(&p)
	snap.buildRequest(&p)
	p.Full = snap.capsFull(&p)
	snap.planIdleBlocks(&p)
	snap.wake(&p)
	return p
}

// planReturns plans the returns, those of grants whose Operation is gone included.
func (snap *snapshot) planReturns(p *Plan) {
	snap.revertOvertaken()
	for _, i := range snap.instances {
		if i.status.todo == todoReturn {
			why := reasonOf(i.status.code)
			if why.Code == acmrequest.CodeEvictionRefused {
				why = i.statefulPod().Status.EvictionRefused.Reason
			}
			p.Returns = append(p.Returns, snap.giveBack(i.returns(), i.status, i.ref, why))
			i.lastDecision = systemDeferral(i.lastDecision, why)
		}
	}
	for _, s := range snap.inOrder(statefulpod.Open) {
		g := s.Spec.Grant
		if snap.ops[g.Operation] != nil || !snap.in.OperationsGone[g.Operation] {
			continue
		}
		v := view{operation: g.Operation, kind: g.Type, desiredChange: changeCalledOff, side: snap.sideOf(s.Name), session: snap.in.Session, now: snap.in.Now}
		if st := single(v); st.todo == todoReturn || g.Replacement != "" {
			st.certain = st.certain || g.Replacement != ""
			why := v1alpha1.Reason{Code: acmrequest.CodeStateChanged, Message: fmt.Sprintf("Operation %s is gone", g.Operation)}
			p.Returns = append(p.Returns, snap.giveBack(s, st, Ref{g.Operation, s.Name}, why))
		}
	}
}

// returns is the StatefulPod whose grant is taken back. If a swap's replacement was not written, that is the old
// StatefulPod.
func (i *instance) returns() *v1alpha1.StatefulPod {
	if lock := grantOf(i.old.statefulPod); i.status.next && lock != nil && (i.next.statefulPod == nil || i.next.own(i.op.Name) == nil) {
		return i.old.statefulPod
	}
	return i.statefulPod()
}

func (snap *snapshot) giveBack(s *v1alpha1.StatefulPod, st status, ref Ref, why v1alpha1.Reason) Return {
	next := s.DeepCopy()
	g := next.Spec.Grant
	goBack(next)
	r := Return{
		StatefulPod: next, Decision: g.Decision, Certain: st.certain, Ref: ref, Why: why,
		WithoutPod: g.Stage == v1alpha1.StageAdd && g.Replacement == "",
	}
	if st.another {
		r.EvaluatedUID = types.UID(g.PodUID)
	}
	return r
}

// remove plans to delete StatefulPods whose removal was acted on, or which a withdrawn scale-out had prepared.
func (snap *snapshot) remove(p *Plan) {
	for _, i := range snap.instances {
		if i.status.todo == todoRemove && snap.keepHistory(p, i.statefulPod()) {
			why := fmt.Sprintf("%s of Operation %s", i.op.Spec.Type, i.op.Name)
			p.Removals = append(p.Removals, Removal{StatefulPod: i.statefulPod(), Why: why})
		}
	}
}

// forget drops approvals that cannot be acted on anymore and that no open grant names.
func (snap *snapshot) forget(p *Plan) {
	open := snap.openDecisions()
	for i := range snap.in.Held {
		h := &snap.in.Held[i]
		if h.Phase != approval.Received && !open[h.Decision] && h.Expired(snap.in.Now) {
			p.Forget = append(p.Forget, h.Decision)
		}
	}
}

// openDecisions are those whose grants are not finished.
func (snap *snapshot) openDecisions() map[string]bool {
	open := map[string]bool{}
	for _, s := range snap.statefulPods {
		if statefulpod.Open(s) {
			open[s.Spec.Grant.Decision] = true
		}
	}
	return open
}

// wake finds the next moment at which time alone changes the plan.
func (snap *snapshot) wake(p *Plan) {
	consider := func(t time.Time) {
		if t.After(snap.in.Now) && (p.Wake.IsZero() || t.Before(p.Wake)) {
			p.Wake = t
		}
	}
	for _, t := range snap.refreshAt {
		consider(t)
	}
	for _, r := range snap.in.Refused {
		consider(r.Until)
	}
	for i := range snap.in.Held {
		if h := &snap.in.Held[i]; h.Phase != approval.Acted {
			consider(h.Deadline)
		}
	}
	for _, i := range snap.instances {
		if i.status.state == v1alpha1.Denied {
			consider(i.lastDecision.RetryAt)
		}
		if i.status.state == v1alpha1.Waiting && i.lastDecision.systemCode() == acmrequest.CodeNoPlace {
			consider(snap.in.Now.Add(placeRetry))
		}
		snap.wakeForEviction(i, consider)
		snap.wakeForTurn(i, consider)
		snap.wakeForDeadline(i, consider)
		if s := i.statefulPod(); s != nil && s.Spec.OutOfService {
			consider(i.since(snap.in.Now).Add(drainFor(i.set)))
		}
	}
	snap.wakeForRebuilds(consider)
	for _, s := range snap.statefulPods {
		if s.Spec.MinReadySeconds == 0 && !statefulpod.Open(s) {
			continue // time alone does not make it available
		}
		if in := statefulpod.AvailabilityOf(s, snap.pods[s.Name], snap.in.Now).In; in > 0 {
			consider(snap.in.Now.Add(in))
		}
	}
}

// systemDeferral defers an instance for a reason of the operator's own.
func systemDeferral(old LastDecision, r v1alpha1.Reason) LastDecision {
	r.Author = v1alpha1.AuthorOperator
	return LastDecision{
		Stage: old.Stage, Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{r}, WaitingSince: old.WaitingSince,
		NeedsSince: old.NeedsSince, MaxPreparing: old.MaxPreparing, Hold: old.Hold, Prechecked: old.Prechecked, PrecheckExpires: old.PrecheckExpires,
	}
}

// reasonOf is a reason code of the operator's own with what would end the wait.
func reasonOf(code string) v1alpha1.Reason {
	return v1alpha1.Reason{Code: code, Message: texts[code]}
}

// texts say what a code means and what ends the wait.
var texts = map[string]string{
	acmrequest.CodeNotAsked:     "not answered yet; the ACM is being asked",
	acmrequest.CodeGrantExpired: "the approval ran out before it could be acted on; it is asked for again",
	acmrequest.CodeCapFull:      "more pods have gone down since this was approved; it is asked for again",
	acmrequest.CodeStateChanged: "the pod or what is wanted of it changed since the approval was asked for; it is asked for again",
	acmrequest.CodeMalformed:    "the ACM's answer cannot be used; it is asked again",
}
