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
func (snap *snapshot) lowerFirst(i *instance) v1alpha1.Reason {
	if i.set == nil || i.set.Spec.PodManagementPolicy != appsv1.OrderedReadyPodManagement || i.op.Spec.Cause == v1alpha1.CauseRestore {
		return v1alpha1.Reason{}
	}
	missing, known := snap.missing[i.set.Name]
	if !known {
		missing = slices.DeleteFunc(slices.Clone(snap.wanted[i.set.Name]), func(index int32) bool { return snap.available(indexKey{i.set.Name, index}) })
		snap.missing[i.set.Name] = missing
	}
	if lower, _ := slices.BinarySearch(missing, i.spec.Index); lower > 0 {
		return v1alpha1.Reason{Code: question.CodePodBusy, Message: fmt.Sprintf(
			"spec.podManagementPolicy is OrderedReady; asked once index %d is available", missing[lower-1])}
	}
	return v1alpha1.Reason{}
}
