package operation

import (
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// A precheck is a request that comes before the one whose approval is granted. Its own approval is never acted on.
// Only the last decision remembers that it has ended, so a new leader repeats it.
//
// A swap that adds its replacement first would hand leadership over only once the copy is complete. Near a deadline that is too
// late. So its precheck asks about a disruption of the old pod, for which the policy names the handover as a need.
//
// A step that loses a local disk has a precheck too; see askedAsDiskLoss.

// handoverTimeout is how long a swap's replacement waits for a handover. Nobody may be there to carry it out.
const handoverTimeout = 30 * time.Second

// precheckEnded reports whether the instance's precheck is over: a last decision records that, or a swap no longer awaits its handover.
func (snap *snapshot) precheckEnded(i *instance) bool {
	old := snap.in.LastDecisions[Ref{i.op.Name, i.spec.Pod}]
	if old.Prechecked || snap.in.LastDecisions[Ref{i.op.Name, i.replacementName()}].Prechecked {
		return true
	}
	aboutHandover := i.op.Spec.Type == v1alpha1.SwapPods && old.Stage == v1alpha1.StageDrain
	return aboutHandover && !awaitsHandover(old, snap.in.Now)
}

// awaitsHandover reports whether the policy has named a need, or may still do so. A denial, a full cap and handoverTimeout each end
// the wait, even if there is a need.
func awaitsHandover(last LastDecision, now time.Time) bool {
	timedOut := !last.WaitingSince.IsZero() && now.Sub(last.WaitingSince) >= handoverTimeout
	switch {
	case timedOut, last.Verdict == acmrequest.Deny, last.systemCode() == acmrequest.CodeCapFull:
		return false
	case len(last.Needs) > 0, len(last.Reasons) == 0:
		return true
	}
	return !acmrequest.ByPolicy(last.Reasons[0])
}

// needsHandover reports whether the old pod of a swap is to hand over before its replacement is added.
func (snap *snapshot) needsHandover(i *instance) bool {
	if i.op.Spec.Type != v1alpha1.SwapPods || i.prechecked || snap.isDown(i.old.statefulPod) {
		return false
	}
	return snap.nearDeadline(i) && !snap.isForced(i)
}

// inHandoverPrecheck reports whether the instance waits in the precheck of a swap.
func (i *instance) inHandoverPrecheck() bool { return i.status.precheck }

// inPrecheck reports whether an approval of the instance's present request only ends its precheck.
func (snap *snapshot) inPrecheck(i *instance) bool {
	return i.inHandoverPrecheck() || (snap.losesDisk(i) && !snap.askedAsDiskLoss(i))
}

// endPrecheck moves the instance on to the request whose approval counts. It notes when the precheck's own approval expires.
func (snap *snapshot) endPrecheck(i *instance, approvalExpires time.Time) {
	i.prechecked = true
	snap.deriveStatus(i)
	i.lastDecision = systemDeferral(i.lastDecision, reasonOf(acmrequest.CodeNotAsked))
	i.lastDecision.PrecheckExpires = approvalExpires
}

// precheckExpired reports whether the approval of the precheck has expired while the request about the loss of the disk was waiting.
// A window for disruptions may have closed meanwhile.
func (snap *snapshot) precheckExpired(i *instance) bool {
	return snap.askedAsDiskLoss(i) && !snap.in.Now.Before(i.lastDecision.PrecheckExpires)
}

// repeatPrecheck restarts the precheck, so that the next request asks about the step under its own type again.
func (snap *snapshot) repeatPrecheck(i *instance) {
	i.prechecked = false
	i.key = snap.denialKey(i, i.status.stage)
	i.lastDecision = systemDeferral(i.lastDecision, reasonOf(acmrequest.CodeNotAsked))
	i.lastDecision.Prechecked = false
}

// askedType returns the type under which the ACM is asked about the instance.
func (snap *snapshot) askedType(i *instance) v1alpha1.OperationType {
	switch {
	case i.inHandoverPrecheck():
		return v1alpha1.Disrupt
	case snap.askedAsDiskLoss(i), snap.askedAsRebuild(i):
		return v1alpha1.SwapPods
	}
	return i.op.Spec.Type
}
