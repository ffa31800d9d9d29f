package operation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// obstacles are codes that say why nobody was asked; they are out of date as soon as somebody is.
var obstacles = map[string]bool{
	acmrequest.CodeConflict: true, acmrequest.CodePaused: true, acmrequest.CodePodBusy: true, acmrequest.CodePodRefused: true, acmrequest.CodeNoPlace: true,
	acmrequest.CodeNodeTurn: true,
}

// maxAdded is how many approvals of new pods may be requested and held at once. Nothing else bounds them, and an approval that expires
// unused has wasted an evaluation.
const maxAdded = 2 * maxPending

// assignReasons decides which instances are asked about and gives every other one that waits its reason.
func (snap *snapshot) assignReasons(p *Plan) {
	pending, added := snap.unused(p)
	later := fmt.Sprintf("asked about once some of the %d before it are created", maxAdded)
	for _, i := range snap.instances {
		state := i.status.state
		if state != v1alpha1.Waiting && state != v1alpha1.Denied {
			continue
		}
		why := snap.obstacle(i)
		switch {
		case state == v1alpha1.Waiting && why.Code != "", why.Code == acmrequest.CodeNoBundle: // a denial goes with its Policy
			i.status.state, i.lastDecision = v1alpha1.Waiting, systemDeferral(i.lastDecision, why)
		case i.status.todo != todoNothing:
			i.lastDecision = systemDeferral(i.lastDecision, v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: "not wanted anymore; what was prepared is being undone"})
		case i.desiredChange != changeDesired && !i.forward(), i.set == nil, i.old.statefulPod == nil && i.op.Spec.Type != v1alpha1.ScaleOut:
			i.sayNotAsked("the operator has not seen yet the PodIndex that asks for this; it asks once it has")
		case why.Code == "" && i.op.Spec.Type == v1alpha1.ScaleOut && state == v1alpha1.Waiting && !pending[i.ref] && added >= maxAdded:
			i.sayNotAsked(later)
		case why.Code == "":
			if i.op.Spec.Type == v1alpha1.ScaleOut && !pending[i.ref] {
				added++
			}
			i.asks = !pending[i.ref]
			i.sayNotAsked(texts[acmrequest.CodeNotAsked])
			if i.lastDecision.WaitingSince.IsZero() {
				i.lastDecision.WaitingSince = snap.firstAsked()
			}
		}
	}
}

// unused are the approvals that are held and not recorded, and how many of them are for new pods.
func (snap *snapshot) unused(p *Plan) (pending map[Ref]bool, added int) {
	pending = map[Ref]bool{}
	void := sets.New(p.Void...)
	for i := range snap.in.Held {
		if h := &snap.in.Held[i]; h.Phase == approval.Received && !void.Has(h.Decision) {
			pending[Ref{h.Operation, h.Pod}] = true
			if h.Type == v1alpha1.ScaleOut {
				added++
			}
		}
	}
	return pending, added
}

// sayNotAsked replaces a last decision that no longer fits the instance.
func (i *instance) sayNotAsked(why string) {
	last := i.lastDecision
	// The ACM gives bundle.missing too.
	outdated := last.Code() == "" || obstacles[last.systemCode()] || last.Code() == acmrequest.CodeNoBundle && last.Reasons[0].Author == v1alpha1.AuthorOperator
	outdated = outdated || (last.Code() == acmrequest.CodeRebuildWaiting && last.Reasons[0].Author == v1alpha1.AuthorOperator)
	if i.status.state == v1alpha1.Waiting && (outdated || last.Verdict != acmrequest.Defer) {
		i.lastDecision = systemDeferral(i.lastDecision, v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: why})
	}
}

// forward says whether a swap goes on though it was called off: it is past the point of no return, or is being undone.
func (i *instance) forward() bool {
	return i.op.Spec.Type == v1alpha1.SwapPods && (i.arrived() || i.status.next && i.status.stage == v1alpha1.StageRemove)
}

// buildRequest builds the request to the ACM from all live instances.
func (snap *snapshot) buildRequest(p *Plan) {
	q := &acmv1.EvaluateRequest{Session: &acmv1.Session{Term: snap.in.Term, Age: durationpb.New(snap.in.Age), ExclusiveFor: durationpb.New(snap.in.ExclusiveFor)}}
	p.Request = acmrequest.Question{Application: snap.in.Application, Session: snap.in.Session, State: q}
	if len(snap.names) > 0 && snap.conflict == "" {
		first := snap.sets[snap.names[0]]
		p.Request.Policy, p.Request.ACM = first.Spec.Policy, first.ACMName()
	}
	held := snap.holding(p)
	for _, h := range held {
		q.Holding = append(q.Holding, snap.hold(h))
	}
	q.Caps, q.History = []*acmv1.Cap{wireCap("", snap.caps.application)}, snap.history(held)
	for _, n := range snap.names {
		q.ApplicationMaxUnavailable = max(q.ApplicationMaxUnavailable, snap.caps.application.max+snap.surplus(n))
		q.Sets, q.Caps = append(q.Sets, snap.requestSet(n)), append(q.Caps, wireCap(n, snap.caps.sets[n]))
	}
	p.Request.Term, p.Request.Age, p.Request.MaxUnavailable = snap.in.Term, snap.in.Age, q.ApplicationMaxUnavailable
	live := map[string]bool{}
	for _, i := range snap.instances {
		if i.status.state.Ended() {
			continue
		}
		live[i.op.Name] = true
		if i.status.state.InFlight() || i.asks {
			q.Instances = append(q.Instances, snap.requestInstance(i))
		}
		if i.asks {
			about := About{Key: i.key, Down: snap.down(i.statefulPod())}
			if pod := i.pod(); pod != nil {
				about.PodUID = string(pod.UID)
			}
			p.About[i.ref] = about
		}
	}
	for _, name := range slices.Sorted(maps.Keys(live)) {
		q.Operations = append(q.Operations, snap.summary(name))
	}
	q.Pods, q.Images, q.Preparing = snap.requestPods(), snap.images(), snap.preparing()
	q.RunsActions = snap.in.RunsActions
	snap.omit(q)
	snap.overrides(q)
	// An observed step gives no notice. The heartbeat keeps the ACM collecting facts, and tells it the wanted pods and the caps.
	observed := slices.ContainsFunc(snap.names, func(n string) bool { return workload.FactsOf(snap.sets[n]).Observed })
	p.Open = p.Request.Policy != "" && (observed || len(q.Instances) > 0 || len(q.Holding) > 0 || len(q.Omitted.GetBacklog()) > 0)
}

func (snap *snapshot) requestSet(name string) *acmv1.PodSet {
	s := snap.sets[name]
	wanted := snap.wanted[name]
	known := slices.Clone(wanted)
	for place := range snap.byIndex { // an application is not new while pods that are to go have its data
		if place.set == name {
			known = append(known, place.index)
		}
	}
	idle, _ := snap.idleIndices(name)
	set := &acmv1.PodSet{
		Name: name, Wanted: wireRanges(wanted, idle...), EverAvailable: wireRanges(snap.everAvailable(name, known), idle...),
		MaxUnavailable: snap.maxUnavailable(name) + snap.surplus(name), Revision: s.Status.UpdateRevision,
	}
	// A status of before the last edit may tell of other canaries.
	if done := s.Status.CanariesDoneAt; done != nil && s.Status.ObservedGeneration == s.Generation {
		set.CanariesDoneAt = wireTime(done.Time)
	}
	if since := s.Status.UnseenSince; since != nil {
		set.UnseenSince, set.DataAtRisk = wireTime(since.Time), s.Status.DataAtRisk
	}
	if set.Revision == "" && len(wanted) > 0 {
		set.Revision = snap.desired[indexKey{name, wanted[0]}].Revision
	}
	return set
}

func (snap *snapshot) requestInstance(i *instance) *acmv1.Instance {
	down := snap.down(i.statefulPod())
	q := &acmv1.Instance{
		Operation: i.op.Name, Type: wireType(snap.askedType(i)), Stage: wireStage(i.status.stage), Set: i.op.Spec.Set, Pod: i.ref.Pod,
		Index: i.spec.Index, Incarnation: i.incarnation(),
		State: acmv1.InstanceStateOf(string(i.status.state)), Cause: snap.askedCause(i), RevisionFrom: i.spec.RevisionFrom,
		RevisionTo: i.op.Spec.Target.Revision, Node: i.op.Spec.Target.Node, Canary: i.spec.Canary != "",
		WaitingSince: wireTime(i.lastDecision.WaitingSince), StateSince: wireTime(i.since(snap.in.Now)), Key: i.key, DeletesData: snap.rulesOf(i).deletesPVCs,
		Down: down && i.statefulPod() != nil, DenialToken: i.lastDecision.DenialToken, Rollback: snap.rollback(i), Needs: snap.requestNeeds(i),
	}
	if i.asks && costs(i.status.stage) {
		q.KubernetesWouldWait = down && snap.kubernetesWouldWait(i)
		q.CapUnit, q.CapExempt = wireUnit(snap.caps.unit(snap.counts(i))), snap.exempt(i, down)
	}
	q.DeletesData = q.DeletesData || snap.askedAsLoss(i) || snap.askedAsRebuild(i)
	if i.isRebuild() && i.status.stage == v1alpha1.StageRelease {
		q.Counterpart = i.spec.Pod // the rules for a swap ask whether the counterpart has caught up
	}
	q.Deadline = wireTime(snap.goesAt(i))
	if i.op.Spec.Type == v1alpha1.SwapPods && !i.handsOver() {
		q.Counterpart = i.named(!i.status.next)
	}
	if s := i.statefulPod(); s != nil {
		q.OutOfService = s.Spec.OutOfService && !i.status.state.InFlight()
	}
	if i.status.stage == v1alpha1.StageAdd && !i.status.state.InFlight() {
		q.OldClaims = snap.oldPVCs(i)
	}
	if g := i.old.own(i.op.Name); g != nil && i.status.state.InFlight() {
		q.DecisionId = g.Decision
	}
	if g := i.side().own(i.op.Name); g != nil && i.status.state.InFlight() {
		q.DecisionId = g.Decision
	}
	return q
}

// oldPVCs are those that exist under the names that the instance's pod would use.
func (snap *snapshot) oldPVCs(i *instance) []*acmv1.OldClaim {
	if i.set == nil || len(snap.in.PVCs) == 0 {
		return nil
	}
	var old []*acmv1.OldClaim
	for _, t := range i.set.Spec.VolumeClaimTemplates {
		name := v1alpha1.ClaimName(t.Name, i.ref.Pod)
		if c := snap.pvcs[name]; c != nil && !createdFor(i, c) {
			old = append(old, &acmv1.OldClaim{Name: name, Created: wireTime(c.CreationTimestamp.Time)})
		}
	}
	return old
}

// createdFor says whether an earlier try of the instance created the PVC, and was interrupted before the Pod. Such a PVC is empty.
func createdFor(i *instance, pvc *corev1.PersistentVolumeClaim) bool {
	s := i.statefulPod()
	return s != nil && !s.Status.EverAvailable && !pvc.CreationTimestamp.Before(&s.CreationTimestamp)
}

func (snap *snapshot) summary(name string) *acmv1.OperationSummary {
	s := &acmv1.OperationSummary{Name: name, Type: wireType(snap.ops[name].Spec.Type)}
	for _, i := range snap.byOperation[name] {
		s.Total++
		switch state := i.status.state; {
		case state.Ended():
			s.Done++
		case state.InFlight():
			s.Running++
		case state == v1alpha1.Denied:
			s.Denied++
		default:
			s.Waiting++
		}
	}
	return s
}

// holding lists the approvals that are neither voided nor seen as grants, and the acts of unknown outcome, as long as their
// grants are open: once what they were for has ended, the outcome is known.
func (snap *snapshot) holding(p *Plan) []*approval.Held {
	open := snap.openDecisions()
	var list []*approval.Held
	for i := range snap.in.Held {
		h := &snap.in.Held[i]
		received := h.Phase == approval.Received && !slices.Contains(p.Void, h.Decision) && !slices.Contains(p.Recorded, h.Decision)
		if received || h.Phase == approval.Unknown && open[h.Decision] {
			list = append(list, h)
		}
	}
	slices.SortFunc(list, func(a, b *approval.Held) int { return strings.Compare(a.Decision, b.Decision) })
	return list
}

// hold tells of an approval that is held, and counts it against the caps. The grants of this plan are made by now.
func (snap *snapshot) hold(h *approval.Held) *acmv1.Holding {
	told := &acmv1.Holding{
		DecisionId: h.Decision, Operation: h.Operation, Type: wireType(h.Type), Stage: wireStage(h.Stage), Set: h.Set, Pod: h.Pod,
		Index: h.Index, Incarnation: h.Incarnation, OutcomeUnknown: h.Phase == approval.Unknown, ApprovedAt: wireTime(h.At),
	}
	unit := indexKey{h.Set, h.Index}
	if i := snap.instanceOf(h.Operation, h.Pod); i != nil && !i.status.state.Ended() {
		told.Cause, told.DeletesData, unit = i.op.Spec.Cause, snap.rulesOf(i).deletesPVCs, snap.counts(i)
	}
	if costs(h.Stage) {
		snap.caps.miss(unit)
	}
	return told
}

func (snap *snapshot) requestPods() []*acmv1.PodVersion {
	list := make([]*acmv1.PodVersion, 0, len(snap.pods))
	for _, p := range snap.pods {
		list = append(list, snap.requestPod(p))
	}
	slices.SortFunc(list, func(a, b *acmv1.PodVersion) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func (snap *snapshot) requestPod(p *corev1.Pod) *acmv1.PodVersion {
	shown := &acmv1.PodVersion{Name: p.Name, Uid: string(p.UID), ResourceVersion: p.ResourceVersion, Ready: statefulpod.Ready(p)}
	if spod := snap.statefulPods[p.Name]; spod != nil && spod.Spec.MinReadySeconds > 0 {
		a := statefulpod.AvailabilityOf(spod, p, snap.in.Now)
		shown.Settling = a.Ready && !a.Available
	}
	return shown
}

// inOrder lists the StatefulPods that match, by name.
func (snap *snapshot) inOrder(match func(*v1alpha1.StatefulPod) bool) []*v1alpha1.StatefulPod {
	var list []*v1alpha1.StatefulPod
	for _, s := range snap.statefulPods {
		if match(s) {
			list = append(list, s)
		}
	}
	slices.SortFunc(list, func(a, b *v1alpha1.StatefulPod) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func compareNames(a, b *v1alpha1.Operation) int { return strings.Compare(a.Name, b.Name) }
