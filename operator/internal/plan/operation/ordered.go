package operation

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/question"
)

// lowerFirst: with OrderedReady, a pod is added once all lower indices are available. A lost Pod does not wait: the lower
// ones may need it to become ready.
func (w *world) lowerFirst(i *instance) v1alpha1.Reason {
	if i.set == nil || i.set.Spec.PodManagementPolicy != appsv1.OrderedReadyPodManagement || i.op.Spec.Cause == v1alpha1.CauseRestore {
		return v1alpha1.Reason{}
	}
	missing, known := w.missing[i.set.Name]
	if !known {
		missing = slices.DeleteFunc(slices.Clone(w.wanted[i.set.Name]), func(index int32) bool { return w.available(indexKey{i.set.Name, index}) })
		w.missing[i.set.Name] = missing
	}
	if lower, _ := slices.BinarySearch(missing, i.spec.Index); lower > 0 {
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf(
			"spec.podManagementPolicy is OrderedReady; asked once index %d is available", missing[lower-1])}
	}
	return v1alpha1.Reason{}
}

// createdFirst: no serving pod of a guarded workload is updated while a wanted one has never had a Pod. No cap counts that one,
// yet Kubernetes too creates all pods before it updates any (updateStatefulSet). A drain does not wait for it.
func (w *world) createdFirst(i *instance) v1alpha1.Reason {
	if !i.set.StandsIn() || w.down(i.statefulPod()) || w.forced(i) {
		return v1alpha1.Reason{}
	}
	if slices.ContainsFunc(w.indexes[i.op.Spec.PodIndex].Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == i.spec.Index }) {
		return v1alpha1.Reason{}
	}
	if n := w.uncreated[i.set.Name]; n > 0 {
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf(
			"%s %s has yet to create %d of its pods; asked once they exist", i.set.Spec.Guards.Kind, i.set.Name, n)}
	}
	return v1alpha1.Reason{}
}
