package operation

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/approval"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// countsAsTakeDown reports whether a stage counts in the history. A pod that is out of service counts since an earlier stage.
func countsAsTakeDown(stage v1alpha1.Stage, outOfService bool) bool {
	return costsAvailability(stage) && !outOfService
}

func (snap *snapshot) isWithinHistory(t metav1.MicroTime) bool {
	return snap.in.Now.Sub(t.Time) < acmv1.HistoryLength
}

// newestEntries returns the last HistoryLimit entries of the list.
func newestEntries[T any](list []T) []T { return list[max(0, len(list)-acmv1.HistoryLimit):] }

// withTakeDown appends at to a StatefulPod's TakenDownAt, and drops the times that no policy reads anymore.
func (snap *snapshot) withTakeDown(times []metav1.MicroTime, at time.Time) []metav1.MicroTime {
	times = slices.DeleteFunc(times, func(t metav1.MicroTime) bool { return !snap.isWithinHistory(t) })
	return newestEntries(append(times, metav1.NewMicroTime(at.Truncate(time.Microsecond))))
}

// preserveHistory reports whether the StatefulPod can be deleted without a loss to the history. If not, it plans to copy the
// StatefulPod's TakenDownAt to the set's status.removedPods.
func (snap *snapshot) preserveHistory(p *Plan, s *v1alpha1.StatefulPod) bool {
	set := snap.sets[s.Spec.Set]
	isCopy := func(r v1alpha1.RemovedPod) bool { return r.UID == string(s.UID) }
	if !slices.ContainsFunc(s.Spec.TakenDownAt, snap.isWithinHistory) || slices.ContainsFunc(set.Status.RemovedPods, isCopy) {
		return true
	}
	// A plan adds at most one entry to a set's removedPods, since a second write of the set would conflict. A later plan adds the next.
	setIsWritten := slices.ContainsFunc(p.Sets, func(write SetWrite) bool { return write.Set.Name == set.Name })
	if !setIsWritten {
		set = set.DeepCopy()
		list := slices.DeleteFunc(set.Status.RemovedPods, func(r v1alpha1.RemovedPod) bool { return !slices.ContainsFunc(r.TakenDownAt, snap.isWithinHistory) })
		set.Status.RemovedPods = newestEntries(append(list, v1alpha1.RemovedPod{UID: string(s.UID), TakenDownAt: slices.Clone(s.Spec.TakenDownAt)}))
		p.Sets = append(p.Sets, SetWrite{Set: set})
	}
	return false
}

// withIdleTakeDowns merges the idle blocks' take-downs after since into the ascending list times, and returns the newest entries. All times
// are Unix microseconds. It starts with the block whose last take-down is newest, so that the others mostly have nothing to add.
func (snap *snapshot) withIdleTakeDowns(times []int64, since int64) []int64 {
	blocks := slices.DeleteFunc(slices.Clone(snap.in.Idle), func(b *Block) bool { return len(b.takenDown) == 0 })
	slices.SortFunc(blocks, func(a, b *Block) int {
		return cmp.Compare(b.takenDown[len(b.takenDown)-1], a.takenDown[len(a.takenDown)-1])
	})
	for _, b := range blocks {
		if len(times) == acmv1.HistoryLimit {
			since = max(since, times[0]) // the list is full, so only a time after its oldest can get in
		}
		firstAfterSince, _ := slices.BinarySearch(b.takenDown, since+1)
		if newer := b.takenDown[firstAfterSince:]; len(newer) > 0 {
			times = slices.Concat(newer, times)
			slices.Sort(times)
			times = newestEntries(times)
		}
	}
	return times
}

// buildHistory returns when pods were approved to go down, newest first. It includes the approvals that are not recorded yet.
func (snap *snapshot) buildHistory(approvals []*approval.Tracked) *acmv1.History {
	byUID := map[string][]metav1.MicroTime{}
	for _, set := range snap.sets {
		for _, r := range set.Status.RemovedPods {
			byUID[r.UID] = r.TakenDownAt
		}
	}
	for _, s := range snap.statefulPods {
		if len(s.Spec.TakenDownAt) > 0 {
			byUID[string(s.UID)] = s.Spec.TakenDownAt
		}
	}
	h := &acmv1.History{Since: snap.in.Now.Add(-acmv1.HistoryLength).UnixMicro()}
	for _, times := range byUID {
		for _, t := range times {
			if snap.isWithinHistory(t) {
				h.Approved = append(h.Approved, t.UnixMicro())
			}
		}
	}
	for _, a := range approvals {
		if s := snap.statefulPods[a.Pod]; a.Phase == approval.Received && s != nil && countsAsTakeDown(a.Stage, s.Spec.OutOfService) {
			h.Approved = append(h.Approved, a.At.UnixMicro())
		}
	}
	slices.Sort(h.Approved)
	h.Approved = snap.withIdleTakeDowns(newestEntries(h.Approved), h.Since)
	if len(h.Approved) == acmv1.HistoryLimit {
		h.Since = h.Approved[0]
	}
	slices.Reverse(h.Approved)
	return h
}
