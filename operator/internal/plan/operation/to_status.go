package operation

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/waitreason"
)

// maxReasons is how many reasons and needs an instance's status keeps.
const maxReasons = 8

// stateComplete is an Operation's state for people once all instances have ended, and one has succeeded.
const stateComplete = "Complete"

// planStatuses plans the statuses, and keeps the last decisions of the live instances.
func (snap *snapshot) planStatuses(p *Plan) {
	for _, i := range snap.instances {
		snap.noteApproval(i)
		i.lastDecision.AwaitsTurn = snap.awaitsTurn(i)
		i.lastDecision.NeedsSince = snap.needsSince(i)
		i.lastDecision.PastPreparation = snap.pastPreparation(i)
		if !i.status.state.Ended() {
			p.LastDecisions[i.ref] = i.lastDecision
			p.Count[Kind{i.op.Spec.Type, i.status.state}]++
		}
	}
	for _, b := range snap.in.Idle {
		if b.waiting > 0 {
			p.Count[Kind{v1alpha1.Deployment, v1alpha1.Waiting}] += b.waiting
		}
	}
	for o := range snap.in.Operations {
		op := snap.ops[snap.in.Operations[o].Name]
		if op == nil || snap.isComplete(op.Name) {
			continue
		}
		next := snap.statusOf(op, snap.byOperation[op.Name])
		hasNewMessage := snap.messageIsOutdated(&op.Status, &next) && !snap.isAboutToSucceed(op)
		if !statusDiffers(&op.Status, &next) && !preparationDiffers(&op.Status, &next) && !hasNewMessage {
			continue
		}
		if snap.isShortLived(op, &next) {
			continue
		}
		write := StatusWrite{Operation: new(*op), Before: op.Status, Urgent: snap.statusIsUrgent(op, &next)}
		write.Operation.Status = next
		p.Statuses = append(p.Statuses, write)
	}
	slices.SortFunc(p.Statuses, func(a, b StatusWrite) int { return compareNames(a.Operation, b.Operation) })
}

// shortLivedFor is how long a drain's step usually takes to get its first answer, or to be acted on. Creation times are in whole seconds.
const shortLivedFor = 2 * time.Second

// isShortLived reports whether a drain's status would be outdated before anybody reads it. Such a status is written only if it lasts.
// It schedules a reconcile for that time.
func (snap *snapshot) isShortLived(op *v1alpha1.Operation, next *v1alpha1.OperationStatus) bool {
	list := snap.byOperation[op.Name]
	if snap.line == nil || op.Spec.Type != v1alpha1.Disrupt || len(list) != 1 || snap.statusIsUrgent(op, next) {
		return false
	}
	var until time.Time
	if tracked := list[0].currentSide().approval; tracked != nil && list[0].status.state == v1alpha1.Granted {
		until = tracked.At.Add(shortLivedFor)
	} else if len(op.Status.Instances) == 0 && list[0].lastDecision.systemCode() == acmrequest.CodeNotAsked {
		until = op.CreationTimestamp.Add(shortLivedFor)
	}
	return snap.postponesUntil(until)
}

// postponesUntil reports whether a write still waits for that time, and schedules a reconcile for it.
func (snap *snapshot) postponesUntil(until time.Time) bool {
	snap.refreshAt = append(snap.refreshAt, until)
	return snap.in.Now.Before(until) && until.Sub(snap.in.Now) <= shortLivedFor // the API server's clock may be ahead
}

// isAboutToSucceed reports whether the Pod of a drain has just become Ready. It schedules a reconcile for when that is no longer so.
func (snap *snapshot) isAboutToSucceed(op *v1alpha1.Operation) bool {
	list := snap.byOperation[op.Name]
	if op.Spec.Type != v1alpha1.Disrupt || len(list) != 1 || list[0].status.state != v1alpha1.Verifying || !podstate.Ready(list[0].currentPod()) {
		return false
	}
	readySince := podstate.PodCondition(list[0].currentPod(), corev1.PodReady).LastTransitionTime
	return snap.postponesUntil(readySince.Add(shortLivedFor))
}

// outOfDateFor is how long the message about a pod in flight may be outdated. Most steps end by then, which saves the write.
const outOfDateFor = 5 * time.Second

// messageIsOutdated reports whether the stored message about a pod in flight has changed, and its state is older than outOfDateFor.
// If the state is younger, it schedules a reconcile for that time.
func (snap *snapshot) messageIsOutdated(old, next *v1alpha1.OperationStatus) bool {
	if waitreason.RootCauseIn(old.Message) != waitreason.RootCauseIn(next.Message) {
		return true
	}
	if old.Message == next.Message || next.Since == nil || !v1alpha1.InstanceState(next.State).InFlight() {
		return false
	}
	at := next.Since.Add(outOfDateFor)
	snap.refreshAt = append(snap.refreshAt, at)
	return !snap.in.Now.Before(at)
}

// noteApproval records the approval as the last decision of an instance in flight.
func (snap *snapshot) noteApproval(i *instance) {
	g := i.currentSide().grantFor(i.op.Name)
	if g == nil {
		g = i.old.grantFor(i.op.Name)
	}
	if g == nil || i.status.todo == todoRevokeGrant {
		return
	}
	justSucceeded := i.status.state == v1alpha1.Succeeded && !i.storedStatus.State.Ended()
	if i.status.state.InFlight() || justSucceeded {
		i.lastDecision = LastDecision{
			Stage: i.status.stage, Verdict: acmrequest.Approve, DecisionID: g.Decision, Needs: i.needsOfApproval(g.Decision), WaitingSince: i.lastDecision.WaitingSince,
		}
	}
}

// needsOfApproval returns the needs that an approval has while its step runs: from the approval in memory, or else from the
// last decision.
func (i *instance) needsOfApproval(decision string) []v1alpha1.Need {
	for _, tracked := range []*approval.Tracked{i.currentSide().approval, i.old.approval} {
		if tracked != nil && tracked.Decision == decision {
			return tracked.Needs
		}
	}
	if i.lastDecision.DecisionID == decision && i.lastDecision.Verdict == acmrequest.Approve {
		return i.lastDecision.Needs
	}
	return nil
}

// statusOf returns the Operation's status, given its instances.
func (snap *snapshot) statusOf(op *v1alpha1.Operation, list []*instance) v1alpha1.OperationStatus {
	next := op.Status
	next.Conditions = slices.Clone(next.Conditions)
	next.ObservedGeneration = op.Generation
	next.Instances = make([]v1alpha1.InstanceStatus, 0, len(list))
	ended := 0
	succeeded := 0
	for _, i := range list {
		if i.status.state.Ended() {
			ended++
		}
		if i.status.state == v1alpha1.Succeeded {
			succeeded++
		}
		next.Instances = append(next.Instances, snap.instanceStatus(i))
	}
	next.Progress = fmt.Sprintf("%d/%d", succeeded, len(list))
	if ended == len(list) {
		snap.markComplete(op, &next)
		return next
	}
	shown := instanceToShow(list)
	next.State = string(shown.status.state)
	next.Reason = ""
	next.Message = snap.describeWait(shown)
	refusal := whyPodRefused(shown)
	switch {
	case refusal != "":
		next.Reason = acmrequest.CodePodRefused
		next.Message = shown.spec.Pod + ": " + refusal
	case !shown.status.state.InFlight():
		next.Reason = LastDecision{Reasons: snap.reasonsOf(shown)}.Code()
		if shown.set != nil {
			next.Message = waitreason.WithRootCause(next.Message, snap.reasonsOf(shown), shown.set.Status.Cause)
		}
	}
	snap.updateSince(op, &next)
	setComplete(&next, metav1.ConditionFalse, next.State, next.Message, snap.in.Now)
	return next
}

// whyPodRefused returns why the API server rejects the Pod of an instance in flight, or "".
func whyPodRefused(i *instance) string {
	if i.statefulPod() == nil || !i.status.state.InFlight() {
		return ""
	}
	return spodstate.CreationRefusal(i.statefulPod())
}

// markComplete sets the final state of an Operation whose instances have all ended.
func (snap *snapshot) markComplete(op *v1alpha1.Operation, next *v1alpha1.OperationStatus) {
	next.State = stateComplete
	next.Reason = ""
	next.Message = ""
	anyEndedAs := func(state v1alpha1.InstanceState) bool {
		return slices.ContainsFunc(next.Instances, func(s v1alpha1.InstanceStatus) bool { return s.State == state })
	}
	switch {
	case anyEndedAs(v1alpha1.Succeeded):
		// One pod that has succeeded is enough for the state Complete.
	case anyEndedAs(v1alpha1.Superseded):
		next.State = string(v1alpha1.Superseded)
	default:
		next.State = string(v1alpha1.Withdrawn)
		next.Message = "called off, or not needed anymore"
	}
	snap.updateSince(op, next)
	if next.CompletedAt == nil {
		next.CompletedAt = wholeSeconds(snap.in.Now)
	}
	setComplete(next, metav1.ConditionTrue, next.State, "every instance has ended", snap.in.Now)
}

// updateSince resets status.since if the state or the reason has changed.
func (snap *snapshot) updateSince(op *v1alpha1.Operation, next *v1alpha1.OperationStatus) {
	if next.Since == nil || next.State != op.Status.State || next.Reason != op.Status.Reason {
		next.Since = wholeSeconds(snap.in.Now)
	}
}

func setComplete(s *v1alpha1.OperationStatus, status metav1.ConditionStatus, reason, message string, now time.Time) {
	meta.SetStatusCondition(&s.Conditions, metav1.Condition{
		Type: v1alpha1.ConditionComplete, Status: status, Reason: reason, Message: message,
		ObservedGeneration: s.ObservedGeneration, LastTransitionTime: *wholeSeconds(now),
	})
}

// instanceStatus returns the status to store for the instance. The stored status of an ended instance never changes.
func (snap *snapshot) instanceStatus(i *instance) v1alpha1.InstanceStatus {
	if i.storedStatus.State.Ended() {
		return i.storedStatus
	}
	s := v1alpha1.InstanceStatus{
		Index: i.spec.Index, Pod: i.spec.Pod, Stage: i.status.stage, State: i.status.state,
		Since: wholeSeconds(i.stateSince(snap.in.Now)), Verdict: string(i.lastDecision.Verdict), DecisionID: i.lastDecision.DecisionID,
		Reasons: limitEntries(snap.reasonsOf(i)), Needs: limitEntries(i.lastDecision.Needs), SupersededBy: i.status.supersededBy,
		NeedsSince: i.lastDecision.NeedsSince, PastPreparation: i.lastDecision.PastPreparation, MaxPreparing: i.lastDecision.MaxPreparing,
	}
	if i.status.state == v1alpha1.Superseded && s.SupersededBy == "" {
		s.SupersededBy = snap.supersededBy(i)
	}
	if i.lastDecision.Verdict == acmrequest.Deny {
		s.Key = i.lastDecision.Key
		s.DenialToken = i.lastDecision.DenialToken
		s.RetryAt = wholeSeconds(i.lastDecision.RetryAt)
	}
	if !i.lastDecision.WaitingSince.IsZero() {
		s.WaitingSince = wholeSeconds(i.lastDecision.WaitingSince)
	}
	if i.status.state.Ended() && i.status.state != v1alpha1.Succeeded {
		s.Reasons = nil
		s.Needs = nil
	}
	return s
}

// supersededBy names what takes over from a superseded instance: another Operation that has the pod, or what is wanted now.
func (snap *snapshot) supersededBy(i *instance) string {
	if next := snap.nextOperationFor(i); next != "" {
		return next
	}
	if e := snap.desired[i.indexKey()]; e.Presence == v1alpha1.Present {
		return "revision " + e.Revision
	}
	return "removal of the index"
}

// limitEntries returns the first maxReasons entries of the list.
func limitEntries[T any](list []T) []T { return list[:min(len(list), maxReasons)] }

func wholeSeconds(t time.Time) *metav1.Time {
	at := metav1.NewTime(t.Truncate(time.Second))
	return &at
}

// stateOrder orders live states for people: the one furthest on its way first.
var stateOrder = map[v1alpha1.InstanceState]int{
	v1alpha1.Verifying: 0, v1alpha1.Holding: 1, v1alpha1.Acting: 2, v1alpha1.Granted: 3, v1alpha1.Waiting: 4, v1alpha1.Denied: 5,
}

// instanceToShow picks the live instance for the summary: one that only a person can help, or else the most advanced. Among waiting
// instances it picks the first with a reason from the policy.
func instanceToShow(list []*instance) *instance {
	var best *instance
	rank := func(i *instance) int {
		r := stateOrder[i.status.state] * 2
		if whyPodRefused(i) != "" {
			return -1
		}
		code := i.lastDecision.systemCode()
		onlyQueued := code == acmrequest.CodeCapFull || code == acmrequest.CodeNotAsked || code == acmrequest.CodeNodeTurn
		if i.status.state == v1alpha1.Waiting && (onlyQueued || i.lastDecision.needsAreWithheld()) {
			r++
		}
		return r
	}
	for _, i := range list {
		if i.status.state.Ended() {
			continue
		}
		if best == nil || rank(i) < rank(best) {
			best = i
		}
	}
	return best
}

// describeWait returns a message that says which pod waits, for what, and since when.
func (snap *snapshot) describeWait(i *instance) string {
	status := snap.instanceStatus(i)
	unavailable := ""
	status.Pod = i.ref.Pod // in a swap, the stage may concern the replacement
	if s := i.statefulPod(); s != nil {
		unavailable = spodstate.AvailabilityOf(s, i.currentPod(), snap.in.Now).Message
	}
	if snap.restartsAsUsual(i, status.Since.Time) {
		unavailable = "it is being recreated and started"
	}
	return waitreason.ForOperation(i.op, &status, unavailable)
}

// restartsAsUsual reports whether a drained pod has been coming back since then without trouble, and for no longer than most do.
// One message then holds from the old Pod's end until the new Pod is available, and saves a write of the Operation and of its set.
func (snap *snapshot) restartsAsUsual(i *instance, since time.Time) bool {
	if i.op.Spec.Type != v1alpha1.Disrupt || i.status.state != v1alpha1.Verifying || !podstate.StartsNormally(i.currentPod()) {
		return false
	}
	until := since.Add(spodstate.UsualMove)
	snap.refreshAt = append(snap.refreshAt, until)
	return snap.in.Now.Before(until)
}

// statusIsUrgent reports whether a status may not be delayed: it completes the Operation, concerns an action or a node's turn, or records an
// end that another instance of the same pod waits for.
func (snap *snapshot) statusIsUrgent(op *v1alpha1.Operation, next *v1alpha1.OperationStatus) bool {
	if next.CompletedAt != nil || snap.concernsActions(&op.Status, next) || concernsTurn(&op.Status, next) {
		return true
	}
	return slices.ContainsFunc(snap.byOperation[op.Name], func(i *instance) bool {
		return i.status.state.Ended() && !i.storedStatus.State.Ended() && snap.nextOperationFor(i) != ""
	})
}

// nextOperationFor names the first other Operation that is open for the instance's pod; empty when there is none.
func (snap *snapshot) nextOperationFor(i *instance) string {
	first := ""
	for name := range snap.byOperation {
		o := snap.byRef[Ref{name, i.spec.Pod}]
		isOtherOpenStep := o != nil && o.op != i.op && o.spec.Pod == i.spec.Pod && !o.status.state.Ended()
		if isOtherOpenStep && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// statusDiffers reports whether a change is worth a write: one of states, verdicts, codes or decisions, but not of ages or texts.
func statusDiffers(a, b *v1alpha1.OperationStatus) bool {
	if a.ObservedGeneration != b.ObservedGeneration || a.Progress != b.Progress || a.State != b.State || a.Reason != b.Reason ||
		len(a.Instances) != len(b.Instances) || (a.CompletedAt == nil) != (b.CompletedAt == nil) {
		return true
	}
	for i := range a.Instances {
		x := &a.Instances[i]
		y := &b.Instances[i]
		if x.Pod != y.Pod || x.State != y.State || x.Stage != y.Stage || x.Verdict != y.Verdict || x.DecisionID != y.DecisionID ||
			x.Key != y.Key || x.SupersededBy != y.SupersededBy || !sameCodes(x.Reasons, y.Reasons) || !sameNeeds(x.Needs, y.Needs) {
			return true
		}
	}
	return false
}

// sameCodes reports whether the reasons have the same codes, kinds, meanings and members, and agree in whether a policy gave them.
func sameCodes(stored, next []v1alpha1.Reason) bool {
	return slices.EqualFunc(stored, next, func(x, y v1alpha1.Reason) bool {
		sameHolder := x.Code != acmrequest.CodeNodeTurn || x.Subject == y.Subject
		sameMembers := !acmrequest.ByPolicy(x) || (x.Subject == y.Subject && x.Members == y.Members)
		sameMeaning := x.Kind == y.Kind && x.Ends == y.Ends && x.Setting == y.Setting
		return x.Code == y.Code && acmrequest.ByPolicy(x) == acmrequest.ByPolicy(y) && sameMeaning && sameHolder && sameMembers
	})
}

func sameNeeds(a, b []v1alpha1.Need) bool {
	return slices.EqualFunc(a, b, func(x, y v1alpha1.Need) bool {
		return x.Action == y.Action && x.Subject == y.Subject && x.ByACM == y.ByACM
	})
}
