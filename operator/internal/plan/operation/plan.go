package operation

import (
	"cmp"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// Make returns the plan for one application. The same input gives the same plan, whatever the order of its lists.
func Make(in Input) Plan {
	snap := newSnapshot(in)
	p := Plan{LastDecisions: make(map[Ref]LastDecision, len(in.LastDecisions)), Count: map[Kind]int{}, About: map[Ref]About{}}
	p.Overtaken = snap.allOvertaken()
	snap.planReturns(&p)
	snap.planRemovals(&p)
	snap.planAdjustments(&p)
	snap.planGrants(&p)
	snap.planForcedApprovals(&p)
	snap.assignReasons(&p)
	snap.planForget(&p)
	snap.planStatuses(&p)
	snap.planPolicyCondition(&p)
	snap.buildRequest(&p)
	p.Full = snap.capsFull(&p)
	p.UntriedUpdates = snap.untriedUpdates()
	if in.IsDryRun {
		p.WaysBack = snap.waysBack()
	}
	snap.planIdleBlocks(&p)
	snap.planWake(&p)
	return p
}

// planReturns plans to revert the grants that can no longer be acted on, including those whose Operation was deleted.
func (snap *snapshot) planReturns(p *Plan) {
	snap.revertOvertaken()
	for _, i := range snap.instances {
		if i.status.todo == todoRevokeGrant {
			why := reasonOf(i.status.code)
			if why.Code == acmrequest.CodeEvictionRefused {
				why = i.statefulPod().Status.EvictionRefused.Reason
			}
			p.Returns = append(p.Returns, snap.buildReturn(i.statefulPodToRevert(), i.status, i.ref, why))
			i.lastDecision = systemDeferral(i.lastDecision, why)
		}
	}
	for _, s := range snap.sortedStatefulPods(spodstate.HasOpenGrant) {
		g := s.Spec.Grant
		if snap.ops[g.Operation] != nil || !snap.in.OperationsGone[g.Operation] {
			continue
		}
		v := view{operation: g.Operation, kind: g.Type, desiredChange: changeCalledOff, side: snap.sideOf(s.Name), session: snap.in.Session, now: snap.in.Now}
		st := singlePodStatus(v)
		if st.todo == todoRevokeGrant || g.Replacement != "" {
			st.noCallInFlight = st.noCallInFlight || g.Replacement != ""
			why := v1alpha1.Reason{Code: acmrequest.CodeStateChanged, Message: fmt.Sprintf("Operation %s is gone", g.Operation)}
			p.Returns = append(p.Returns, snap.buildReturn(s, st, Ref{g.Operation, s.Name}, why))
		}
	}
}

// statefulPodToRevert returns the StatefulPod whose grant is reverted. If a swap's replacement was not written, that is the old
// StatefulPod.
func (i *instance) statefulPodToRevert() *v1alpha1.StatefulPod {
	replacementWritten := i.replacement.grantFor(i.op.Name) != nil
	if i.status.forReplacement && grantOf(i.old.statefulPod) != nil && !replacementWritten {
		return i.old.statefulPod
	}
	return i.statefulPod()
}

// buildReturn returns the write that restores the spec from before the StatefulPod's grant.
func (snap *snapshot) buildReturn(s *v1alpha1.StatefulPod, st status, ref Ref, why v1alpha1.Reason) Return {
	next := s.DeepCopy()
	g := next.Spec.Grant
	restorePreviousSpec(next)
	r := Return{
		StatefulPod: next, Decision: g.Decision, Certain: st.noCallInFlight, Ref: ref, Why: why,
		WithoutPod: g.Stage == v1alpha1.StageAdd && g.Replacement == "",
	}
	if st.podChanged {
		r.EvaluatedUID = types.UID(g.PodUID)
	}
	return r
}

// planRemovals plans to delete StatefulPods whose removal was acted on, or which a withdrawn scale-out had prepared.
func (snap *snapshot) planRemovals(p *Plan) {
	for _, i := range snap.instances {
		if i.status.todo == todoRemove && snap.preserveHistory(p, i.statefulPod()) {
			why := fmt.Sprintf("%s of Operation %s", i.op.Spec.Type, i.op.Name)
			p.Removals = append(p.Removals, Removal{StatefulPod: i.statefulPod(), Why: why})
		}
	}
}

// planForget plans to drop the approvals that have expired and that no open grant names.
func (snap *snapshot) planForget(p *Plan) {
	open := snap.openDecisions()
	for i := range snap.in.Held {
		tracked := &snap.in.Held[i]
		if tracked.Phase != approval.Received && !open[tracked.Decision] && tracked.Expired(snap.in.Now) {
			p.Forget = append(p.Forget, tracked.Decision)
		}
	}
}

// openDecisions returns the ids of the decisions whose grants are not finished.
func (snap *snapshot) openDecisions() map[string]bool {
	open := map[string]bool{}
	for _, s := range snap.statefulPods {
		if spodstate.HasOpenGrant(s) {
			open[s.Spec.Grant.Decision] = true
		}
	}
	return open
}

// planWake sets p.Wake to the next moment at which time alone changes the plan.
func (snap *snapshot) planWake(p *Plan) {
	wakeAt := func(t time.Time) {
		if t.After(snap.in.Now) && (p.Wake.IsZero() || t.Before(p.Wake)) {
			p.Wake = t
		}
	}
	for _, t := range snap.refreshAt {
		wakeAt(t)
	}
	wakeAt(snap.nextCheckOfRights())
	for _, r := range snap.in.Refused {
		wakeAt(r.Until)
	}
	for _, closed := range snap.in.ClosedWays {
		wakeAt(closed.Until)
	}
	for i := range snap.in.Held {
		if tracked := &snap.in.Held[i]; tracked.Phase != approval.Acted {
			wakeAt(tracked.Deadline)
		}
	}
	for _, i := range snap.instances {
		if i.status.state == v1alpha1.Denied {
			wakeAt(i.lastDecision.RetryAt)
		}
		if i.status.state == v1alpha1.Waiting && i.lastDecision.systemCode() == acmrequest.CodeNoPlace {
			wakeAt(snap.in.Now.Add(openNodeRetry))
		}
		snap.wakeForEviction(i, wakeAt)
		snap.wakeForTurn(i, wakeAt)
		snap.wakeForDeadline(i, wakeAt)
		if s := i.statefulPod(); s != nil && s.Spec.OutOfService {
			wakeAt(i.stateSince(snap.in.Now).Add(trafficDrainTimeout(i.set)))
		}
	}
	snap.wakeForRebuilds(wakeAt)
	snap.wakeForGates(wakeAt)
	for _, s := range snap.statefulPods {
		if s.Spec.MinReadySeconds == 0 && !spodstate.HasOpenGrant(s) {
			continue // time alone does not make it available
		}
		if in := spodstate.AvailabilityOf(s, snap.pods[s.Name], snap.in.Now).In; in > 0 {
			wakeAt(snap.in.Now.Add(in))
		}
	}
}

// systemDeferral returns a deferral for a reason of the operator's own. It keeps the fields of old that outlast a decision.
func systemDeferral(old LastDecision, r v1alpha1.Reason) LastDecision {
	r.Author = cmp.Or(r.Author, v1alpha1.AuthorOperator) // only a refused replacement has the policy's reason
	return LastDecision{
		Stage: old.Stage, Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{r}, WaitingSince: old.WaitingSince,
		NeedsSince: old.NeedsSince, PastPreparation: old.PastPreparation,
		MaxPreparing: old.MaxPreparing, BlockedBy: old.BlockedBy, Prechecked: old.Prechecked, PrecheckExpires: old.PrecheckExpires,
		LackedProof: old.LackedProof,
	}
}

// reasonOf returns a reason with the code and its default message.
func reasonOf(code string) v1alpha1.Reason {
	return v1alpha1.Reason{Code: code, Message: defaultMessages[code]}
}

// defaultMessages has the message for each code that needs no details.
var defaultMessages = map[string]string{
	acmrequest.CodeNotAsked:     "waiting for the ACM's decision",
	acmrequest.CodeGrantExpired: "the approval expired before it was used; a new one is requested",
	acmrequest.CodeCapFull:      "more pods have gone down since the approval; a new one is requested",
	acmrequest.CodeStateChanged: "the pod or its desired state changed after the approval was requested; a new one is requested",
	acmrequest.CodeMalformed:    "the ACM's answer cannot be used; the request is retried",
}
