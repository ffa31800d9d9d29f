package operation

import (
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/actionrecord"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxActionName bounds a key of needsSince, so that a full Operation fits into etcd. Longer names are cut.
const maxActionName = 63

// needsAreWithheld reports whether the ACM omits the step's needs, because other pods are being prepared.
func (last LastDecision) needsAreWithheld() bool {
	return slices.ContainsFunc(last.Reasons, func(r v1alpha1.Reason) bool { return acmrequest.SystemCode(r) == acmrequest.CodePreparing })
}

// needsSince returns when each of the step's needs first appeared, including those of the last decision. It returns nil once the
// step gives up its preparation.
func (snap *snapshot) needsSince(i *instance) map[string]metav1.Time {
	since, _ := snap.earlierPreparation(i)
	if len(since)+len(i.lastDecision.Needs) == 0 || !i.keepsPreparation() {
		return nil
	}
	next := make(map[string]metav1.Time, len(since))
	maps.Copy(next, since)
	for _, n := range i.lastDecision.Needs {
		name := acmv1.CutText(n.Action, maxActionName)
		if _, known := next[name]; !known && len(next) < acmv1.MaxNeeds {
			next[name] = *wholeSeconds(snap.in.Now)
		}
	}
	return next
}

// earlierPreparation returns the step's needsSince and pastPreparation before this plan: from memory, or else from the stored status.
func (snap *snapshot) earlierPreparation(i *instance) (map[string]metav1.Time, *v1alpha1.Period) {
	if last, remembered := snap.in.LastDecisions[i.ref]; remembered {
		return last.NeedsSince, last.PastPreparation
	}
	// A swap adds one pod and removes another. The stored needs of the one are not those of the other.
	storedIsForSamePod := (i.storedStatus.Stage == v1alpha1.StageAdd) == (i.status.stage == v1alpha1.StageAdd)
	if !storedIsForSamePod {
		return nil, nil
	}
	return i.storedStatus.NeedsSince, i.storedStatus.PastPreparation
}

// pastPreparation returns the period of the needs that the step has given up, or nil. An undo takes time, and a removal has none.
// Without this period, a pod that its preparation has taken down would pass every rule as a repair. It requires the new NeedsSince.
func (snap *snapshot) pastPreparation(i *instance) *v1alpha1.Period {
	if i.status.state.Ended() || !costsAvailability(i.status.stage) {
		return nil
	}
	needs, past := snap.earlierPreparation(i)
	givesUp := len(needs) > 0 && len(i.lastDecision.NeedsSince) == 0
	if !givesUp {
		return past
	}
	starts := slices.Collect(maps.Values(needs))
	if past != nil {
		starts = append(starts, past.Since)
	}
	first := slices.MinFunc(starts, func(a, b metav1.Time) int { return a.Compare(b.Time) })
	return &v1alpha1.Period{Since: first, Until: *wholeSeconds(snap.in.Now)}
}

// keepsPreparation reports whether what was prepared for the step has to stay. A step that waits for something else gives its
// preparation up: it may be waiting for a pod that has to be prepared too.
func (i *instance) keepsPreparation() bool {
	last := i.lastDecision
	s := i.statefulPod()
	switch {
	case i.status.state.Ended(), i.status.state == v1alpha1.Denied:
		return false
	case len(last.Needs) > 0, i.status.state.InFlight(), s != nil && s.Spec.OutOfService:
		return true
	}
	return keepsPublishedNeeds(last) && last.systemCode() != acmv1.ReasonCode_REASON_CODE_POLICY_NO_APPROVAL.Code()
}

// concernsActions reports whether a step begins or stops to prepare, or has other needs. The action controller learns
// only from the status what to call and what to undo.
func (snap *snapshot) concernsActions(before, next *v1alpha1.OperationStatus) bool {
	if !snap.in.RunsActions {
		return false
	}
	if len(before.Instances) != len(next.Instances) { // no status is stored yet
		return slices.ContainsFunc(next.Instances, func(s v1alpha1.InstanceStatus) bool { return len(s.NeedsSince) > 0 })
	}
	samePreparation := func(a, b v1alpha1.InstanceStatus) bool {
		if len(a.NeedsSince) != len(b.NeedsSince) {
			return false
		}
		return len(b.NeedsSince) == 0 || sameNeeds(a.Needs, b.Needs)
	}
	return !slices.EqualFunc(before.Instances, next.Instances, samePreparation)
}

// preparationDiffers reports whether needsSince or maxPreparing has changed.
func preparationDiffers(stored, next *v1alpha1.OperationStatus) bool {
	for n := range stored.Instances {
		a := &stored.Instances[n]
		b := &next.Instances[n]
		same := a.MaxPreparing == b.MaxPreparing && maps.EqualFunc(a.NeedsSince, b.NeedsSince, func(x, y metav1.Time) bool { return x.Equal(&y) })
		if !same {
			return true
		}
	}
	return false
}

// actionRecords returns the action records of the application's sets, and those of the Policy, which may be of other applications too.
func (snap *snapshot) actionRecords() (all []v1alpha1.ActionRecord) {
	if snap.in.Policy != nil {
		all = slices.Clip(snap.in.Policy.Status.Actions)
	}
	for _, name := range snap.setNames {
		all = append(all, snap.sets[name].Status.Actions...)
	}
	return all
}

// actionRecordsOf returns the records of the calls for the instance's present needs.
func (snap *snapshot) actionRecordsOf(i *instance) (own []*v1alpha1.ActionRecord) {
	all := snap.actionRecords()
	for n := range all {
		if r := &all[n]; r.Operation == i.op.Name && r.Pod == i.spec.Pod && actionrecord.IsCurrent(r, i.lastDecision.NeedsSince) {
			own = append(own, r)
		}
	}
	return own
}

// requestNeeds returns, for the request, since when each need exists and when its action was called.
func (snap *snapshot) requestNeeds(i *instance) map[string]*acmv1.NeedStatus {
	if len(i.lastDecision.NeedsSince) == 0 {
		return nil
	}
	needs := map[string]*acmv1.NeedStatus{}
	for name, since := range i.lastDecision.NeedsSince {
		needs[name] = &acmv1.NeedStatus{Since: wireTime(since.Time), CalledAt: wireTime(actionrecord.CalledAt(snap.actionRecordsOf(i), name))}
	}
	return needs
}

func countCalledNeeds(i *acmv1.Instance) (called int) {
	for _, n := range i.Needs {
		if n.CalledAt != nil {
			called++
		}
	}
	return called
}

// preparingPods lists the pods that prepare for going down, and those whose undo is still owed.
func (snap *snapshot) preparingPods() (list []*acmv1.Preparing) {
	for _, i := range snap.instances {
		if len(i.lastDecision.NeedsSince) > 0 && i.set != nil && costsAvailability(i.status.stage) && !snap.isDown(i.statefulPod()) {
			list = append(list, &acmv1.Preparing{Set: i.set.Name, Pod: i.ref.Pod, CapUnit: wireUnit(snap.caps.unitOf(snap.capIndexOf(i)))})
		}
	}
	for _, r := range snap.actionRecords() {
		if r.Application != snap.in.Application.Name || !r.OwesUndo() {
			continue
		}
		if i := snap.byRef[Ref{r.Operation, r.Pod}]; i == nil || !actionrecord.IsCurrent(&r, i.lastDecision.NeedsSince) {
			list = append(list, &acmv1.Preparing{Set: r.Set, Pod: r.Pod, CapUnit: wireUnit(indexKey{r.Set, r.Index})})
		}
	}
	return list
}

// reasonsOf returns the reasons to show for the instance. A failed action that keeps the step waiting comes first: the step's own
// call, or an undo that has to come before it.
func (snap *snapshot) reasonsOf(i *instance) []v1alpha1.Reason {
	last := i.lastDecision
	mayWaitForAction := len(last.NeedsSince) > 0 || last.needsAreWithheld()
	if i.status.state != v1alpha1.Waiting || !mayWaitForAction {
		return last.Reasons
	}
	for _, r := range snap.actionRecords() {
		if r.Failure == "" || r.Application != snap.in.Application.Name {
			continue
		}
		isEarlierUndo := r.UndoingSince != nil && last.needsAreWithheld()
		if r.Pod == i.spec.Pod || isEarlierUndo {
			failed := v1alpha1.Reason{Code: acmrequest.CodeActionFailed, Message: actionrecord.Describe(&r), Author: v1alpha1.AuthorOperator}
			return append([]v1alpha1.Reason{failed}, last.Reasons...)
		}
	}
	return last.Reasons
}

// withoutFailedAction removes the reason that reasonsOf has put first, and so returns the decision's own reasons.
func withoutFailedAction(shown []v1alpha1.Reason) []v1alpha1.Reason {
	if len(shown) > 1 && acmrequest.SystemCode(shown[0]) == acmrequest.CodeActionFailed {
		return shown[1:]
	}
	return shown
}
