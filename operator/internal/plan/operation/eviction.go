package operation

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// evictionLapsed says whether the step serves only an eviction whose caller has been refused for good. The PodIndex hears of that a
// moment later. The refusal and a grant are both written to the StatefulPod under an optimistic lock, so only one of them counts.
func (w *world) evictionLapsed(i *instance) bool {
	s, x := i.statefulPod(), w.indexes[i.op.Spec.PodIndex]
	if s == nil || x == nil || i.op.Spec.Type != v1alpha1.Disrupt && !w.updatedToLeave(i) || !maintenance.Lapsed(s) {
		return false
	}
	return slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool {
		return m.Index == i.spec.Index && m.Cause == v1alpha1.CauseEviction
	})
}
