package operation

import (
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/inplace"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// instance is one index's part of one Operation.
type instance struct {
	op     *v1alpha1.Operation
	spec   v1alpha1.OperationInstance
	before v1alpha1.InstanceStatus
	set    *v1alpha1.LiStatefulSet
	// old is the StatefulPod that the Operation names; next the replacement of a swap.
	old, next     side
	desiredChange desiredChange
	status        status
	// ref names the pod that the stage is about.
	ref          Ref
	lastDecision LastDecision
	key          string
	// asks: the request asks for a decision about it.
	asks bool
	// prechecked: its precheck has ended.
	prechecked bool
}

func (i *instance) indexKey() indexKey { return indexKey{i.op.Spec.Set, i.spec.Index} }

// side is the StatefulPod that the stage is about, with its Pod; the StatefulPod is nil while there is none.
func (i *instance) side() side {
	if i.status.next {
		return i.next
	}
	return i.old
}

func (i *instance) statefulPod() *v1alpha1.StatefulPod { return i.side().statefulPod }

func (i *instance) pod() *corev1.Pod { return i.side().pod }

// nextName is the replacement's name; empty when the instance is no swap.
func (i *instance) nextName() string {
	if i.op.Spec.Type != v1alpha1.SwapPods {
		return ""
	}
	return v1alpha1.PodName(i.op.Spec.Set, i.spec.Index, i.spec.Replacement)
}

// named is the name of the pod that a stage is about.
func (i *instance) named(next bool) string {
	if next {
		return i.nextName()
	}
	return i.spec.Pod
}

func (i *instance) incarnation() int32 {
	if i.status.next {
		return i.spec.Replacement
	}
	return i.spec.Incarnation
}

// deriveStatus derives where the instance is.
func (snap *snapshot) deriveStatus(i *instance) {
	v := view{
		side: i.old, next: i.next, operation: i.op.Name, kind: i.op.Spec.Type, target: i.op.Spec.Target,
		restore: i.op.Spec.Cause == v1alpha1.CauseRestore, before: i.before.State, beforeStage: i.before.Stage, desiredChange: i.desiredChange,
		rebuild: i.isRebuild(), rules: snap.rulesOf(i), session: snap.in.Session, now: snap.in.Now,
	}
	i.prechecked = i.prechecked || snap.precheckEnded(i)
	v.rules.handOverFirst = snap.needsHandover(i)
	v.parked = func(stage v1alpha1.Stage, next bool) bool {
		last := snap.lastDecisionOf(i, stage, next)
		return last.Verdict == acmrequest.Deny && last.Key == snap.keyOf(i, stage) && snap.in.Now.Before(last.RetryAt)
	}
	i.status = project(v)
	i.ref = Ref{i.op.Name, i.named(i.status.next)}
	i.key = snap.keyOf(i, i.status.stage)
	i.lastDecision = snap.lastDecisionOf(i, i.status.stage, i.status.next)
	i.lastDecision.Prechecked = i.prechecked
}

// rulesOf is what the instance's set says of it.
func (snap *snapshot) rulesOf(i *instance) rules {
	if i.set == nil {
		return rules{}
	}
	s := &i.set.Spec
	r := rules{leavesService: s.TrafficDrain != nil, removeFirst: removesFirst(i.set)}
	r.elsewhere = i.old.statefulPod != nil && !maintenance.WaitsForNode(i.set, i.old.statefulPod)
	deletes := s.Retention != nil && s.Retention.WhenScaled == v1alpha1.RetentionDelete
	r.deletesPVCs = deletes && i.old.statefulPod != nil && len(i.old.statefulPod.Spec.Claims) > 0 && !(i.op.Spec.Type == v1alpha1.SwapPods && reattaches(i.set, i.old.statefulPod))
	if i.op.Spec.Type == v1alpha1.Deployment && s.Update == v1alpha1.UpdateInPlaceIfPossible && i.old.statefulPod != nil {
		r.inPlace = snap.inPlace(i.old.statefulPod, i.op.Spec.Target)
	}
	return r
}

// inPlace says whether the pod can become the target without being replaced.
func (snap *snapshot) inPlace(s *v1alpha1.StatefulPod, target v1alpha1.Target) bool {
	from, to := snap.revisions[s.Spec.Revision], snap.revisions[target.Revision]
	if from == nil || to == nil || s.Spec.Restart != target.Restart {
		return false
	}
	change := [2]string{from.Name, to.Name}
	if _, known := snap.possible[change]; !known {
		snap.possible[change], _ = inplace.Possible(from.Spec.Template, to.Spec.Template)
	}
	return snap.possible[change]
}

func removesFirst(s *v1alpha1.LiStatefulSet) bool {
	return s.Spec.Identity == v1alpha1.IdentityIndex || s.Spec.Swap != nil && s.Spec.Swap.Order == v1alpha1.RemoveFirst
}

// reattaches says whether a replacement takes over the old pod's PVCs. Node-local volumes are never taken over.
func reattaches(s *v1alpha1.LiStatefulSet, old *v1alpha1.StatefulPod) bool {
	return s.Spec.Swap != nil && s.Spec.Swap.Volumes == v1alpha1.Reattach && old != nil && !old.Status.NodeLocal
}

// desiredChangeOf compares the instance with the PodIndex, if that is at least as new as the instance's reservation.
func (snap *snapshot) desiredChangeOf(i *instance) desiredChange {
	x := snap.indexes[i.op.Spec.PodIndex]
	if x == nil || x.Generation < i.op.Spec.Generation {
		return changeUnknown
	}
	e, known := snap.desired[i.indexKey()]
	present := known && e.Presence == v1alpha1.Present
	target := &i.op.Spec.Target
	if i.isRebuild() {
		return desiredIf(present && isRebuildDesired(i.old.statefulPod))
	}
	var same bool
	if i.op.Spec.Cause == v1alpha1.CauseRestore {
		// It is put back as it was approved to be. What else is wanted of it comes after, or instead.
		e.Revision = ""
		if i.old.statefulPod != nil {
			e.Revision = i.old.statefulPod.Spec.Revision
		}
	}
	switch i.op.Spec.Type {
	case v1alpha1.ScaleIn:
		same = !present
	case v1alpha1.ScaleOut:
		same = present && e.Revision == target.Revision
	case v1alpha1.Deployment:
		same = present && e.Revision == target.Revision && e.Restart == target.Restart
	case v1alpha1.Disrupt:
		same = present && snap.maintained(x, i, maintenance.Temporary)
	case v1alpha1.SwapPods:
		// A replacement that cannot come up at its revision must not stand in the way of one that can.
		stale := target.Revision != e.Revision && i.old.statefulPod != nil && target.Revision != i.old.statefulPod.Spec.Revision
		// A pod of a lost node does not restart with empty volumes while it still has its data.
		kept := i.op.Spec.Cause == v1alpha1.CauseNodeLost && i.old.statefulPod != nil && !i.old.statefulPod.Status.NodeLocal
		same = present && !stale && !kept && !i.stranded() && snap.maintained(x, i, maintenance.Permanent)
	}
	return desiredIf(same)
}

func desiredIf(same bool) desiredChange {
	if same {
		return changeDesired
	}
	return changeCalledOff
}

// maintained says whether the pod is still to leave its node, in the way that the instance is for.
func (snap *snapshot) maintained(x *v1alpha1.PodIndex, i *instance, mode string) bool {
	return slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool {
		surplus := mode == maintenance.Permanent && snap.sets[i.op.Spec.Set] != nil && NodeGroupOf(snap.sets[i.op.Spec.Set]) == v1alpha1.NodeGroupSwap
		return m.Index == i.spec.Index && m.Node == i.op.Spec.Target.Node && (m.Mode == mode || surplus)
	})
}

// NodeGroupOf is what the set wants when more of its pods are on a node than may be down at once.
func NodeGroupOf(s *v1alpha1.LiStatefulSet) v1alpha1.NodeGroupMode {
	if s.Spec.Disruption == nil || s.Spec.Disruption.NodeGroup == "" {
		return v1alpha1.NodeGroupStrict
	}
	return s.Spec.Disruption.NodeGroup
}

// keyOf changes whenever a denied instance deserves a new answer. An Operation is immutable, so its UID, its target, the stage
// and the loss of a disk are enough. The ACM adds its bundle's revision. Traces read the UID before the first slash.
func (snap *snapshot) keyOf(i *instance, stage v1alpha1.Stage) string {
	target := &i.op.Spec.Target
	key := string(i.op.UID) + "/" + strconv.Itoa(int(i.spec.Index)) + "/" + string(stage) + "/" + target.Revision + "/" + target.Restart
	if snap.askedAsLoss(i) {
		key += "/loss"
	}
	if snap.askedAsRebuild(i) {
		key += "/rebuild"
	}
	return key
}

// lastDecisionOf is the last decision about a stage of the instance: remembered, or else as recorded.
func (snap *snapshot) lastDecisionOf(i *instance, stage v1alpha1.Stage, next bool) LastDecision {
	b := &i.before
	if last, ok := snap.in.LastDecisions[Ref{i.op.Name, i.named(next)}]; ok && (last.Stage == stage || last.Stage == "") {
		if last.WaitingSince.IsZero() && b.Stage == stage && b.WaitingSince != nil { // the answer came while its block was idle
			last.WaitingSince = b.WaitingSince.Time
		}
		return last
	}
	if b.Stage != stage {
		return LastDecision{Stage: stage}
	}
	last := LastDecision{
		Stage: stage, Verdict: acmrequest.Verdict(b.Verdict), DecisionID: b.DecisionID, Reasons: withoutFailedAction(b.Reasons), Needs: b.Needs,
		Key: b.Key, DenialToken: b.DenialToken, MaxPreparing: b.MaxPreparing,
	}
	if last.Verdict == acmrequest.Deny {
		last.Hold.Code = last.Code()
	}
	if b.RetryAt != nil {
		last.RetryAt = b.RetryAt.Time
	}
	if b.WaitingSince != nil {
		last.WaitingSince = b.WaitingSince.Time
	}
	return last
}

// since is when the instance entered its state.
func (i *instance) since(now time.Time) time.Time {
	if i.before.State == i.status.state && i.before.Stage == i.status.stage && i.before.Since != nil {
		return i.before.Since.Time
	}
	return now
}
