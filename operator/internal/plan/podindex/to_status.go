package podindex

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
)

// smallBlock is up to how many indices a PodIndex's status is cheap to write.
const smallBlock = 50

// IsLarge reports whether a PodIndex's status is too costly to write for a new count of settled indices alone.
func IsLarge(index *v1alpha1.PodIndex) bool { return len(index.Spec.Indices) > smallBlock }

// toStatus returns the ledger to store. While the set is gone or being deleted, observedGeneration stays as it is.
func (l *ledger) toStatus() v1alpha1.PodIndexStatus {
	s := v1alpha1.PodIndexStatus{
		ObservedGeneration: l.in.Index.Generation,
		Sequence:           l.sequence,
		Incarnations:       l.highestIncarnations(),
		Open:               int32(len(l.reservations)),
	}
	if len(l.reservations) > 0 {
		s.Claims = slices.Clone(l.reservations)
	}
	if l.in.Set == nil {
		s.ObservedGeneration = l.in.Index.Status.ObservedGeneration
	}
	for _, e := range l.in.Index.Spec.Indices {
		if e.Presence != v1alpha1.Present {
			continue
		}
		s.Wanted++
		if l.isSettled(e) {
			s.Settled++
		}
	}
	return s
}

// postponedUntil returns the time until which the status write may be delayed, or zero for no delay. The write is delayed only if
// a disruption has been in flight for less than spodstate.UsualMove, and nothing changes but observedGeneration and a large block's count.
// This saves a write: a drained pod's maintenance request is removed from the spec when the Pod is gone, which raises the generation.
// The status is written anyway once the pod is back.
func (l *ledger) postponedUntil(next v1alpha1.PodIndexStatus) time.Time {
	stored := l.in.Index.Status
	next.ObservedGeneration = stored.ObservedGeneration
	if IsLarge(l.in.Index) {
		next.Settled = stored.Settled
	}
	if !equality.Semantic.DeepEqual(stored, next) {
		return time.Time{}
	}
	for _, reservation := range l.reservations {
		op := l.ops[reservation.Name]
		if op == nil || op.Spec.Type != v1alpha1.Disrupt || op.Status.Since == nil {
			continue
		}
		until := op.Status.Since.Add(spodstate.UsualMove)
		if v1alpha1.InstanceState(op.Status.State).InFlight() && l.in.Now.Before(until) {
			return until
		}
	}
	return time.Time{}
}

// isSettled reports whether a present index has an available, running pod, needs no Operation, and has no reservation.
func (l *ledger) isSettled(e v1alpha1.StagedIndex) bool {
	pod := l.statefulPods[e.Index]
	_, needsOperation := l.neededOperation(e)
	if needsOperation || pod == nil || !pod.Status.Available || pod.Spec.State != v1alpha1.Running {
		return false
	}
	return !slices.ContainsFunc(l.reservations, func(c v1alpha1.Claim) bool { return reservesIndex(&c, e.Index) })
}

// highestIncarnations returns the highest replacement number of each index. Number 0 needs an entry only if PVCs are not reused:
// mayHaveExisted then reads from the entry that the index has had a pod.
func (l *ledger) highestIncarnations() []v1alpha1.IndexIncarnation {
	highest := map[int32]int32{}
	for _, i := range l.in.Index.Status.Incarnations {
		highest[i.Index] = i.Incarnation
	}
	for index, pod := range l.statefulPods {
		if index/v1alpha1.BlockSize == l.in.Index.Spec.Block {
			highest[index] = max(highest[index], pod.Spec.Incarnation)
		}
	}
	for index, leftover := range l.leftovers {
		if index/v1alpha1.BlockSize == l.in.Index.Spec.Block && leftover.highest > 0 {
			highest[index] = max(highest[index], leftover.highest)
		}
	}
	var list []v1alpha1.IndexIncarnation
	keepsNumberZero := l.in.Set != nil && !l.in.Set.ReusesClaims()
	for index, incarnation := range highest {
		if incarnation > 0 || keepsNumberZero {
			list = append(list, v1alpha1.IndexIncarnation{Index: index, Incarnation: incarnation})
		}
	}
	slices.SortFunc(list, func(a, b v1alpha1.IndexIncarnation) int { return cmp.Compare(a.Index, b.Index) })
	return list
}
