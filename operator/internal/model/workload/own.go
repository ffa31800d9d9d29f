package workload

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/unknownfields"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// own is a LiStatefulSet that a user wrote. The operator creates its pods, exactly as approved.
type own struct{}

// Indices are the lowest ones from ordinals.start on that are not reserved. Those that scaleIn names are the last wanted of all
// below top: they go first and come back first.
//
// top matters only if scaleIn names indices. Writing the result may lower top, but never below the end of the result.
// So planning again gives the same indices. The order of the writes keeps that true after a crash between two blocks.
func (own) Indices(set *v1alpha1.LiStatefulSet, top int32) ([]int32, bool) {
	n := int(ptr.Deref(set.Spec.Replicas, 1))
	reserved, named := sets.New(set.Spec.ReservedIndices...), sets.New[int32]()
	if set.Spec.ScaleIn != nil {
		named.Insert(set.Spec.ScaleIn.Indices...)
	}
	wanted := make([]int32, 0, n)
	var last []int32
	for i := set.FirstIndex(); i < top && len(wanted) < n; i++ {
		switch {
		case reserved.Has(i):
		case named.Has(i):
			last = append(last, i)
		default:
			wanted = append(wanted, i)
		}
	}
	wanted = append(wanted, last[:min(len(last), n-len(wanted))]...)
	for i := max(top, set.FirstIndex()); len(wanted) < n; i++ {
		if !reserved.Has(i) {
			wanted = append(wanted, i)
		}
	}
	slices.Sort(wanted)
	return wanted, true
}

// Member is what the spec asks.
func (own) Member(_ *v1alpha1.LiStatefulSet, m Member) v1alpha1.StagedIndex { return m.BySpec }

// RollsOut reaches every index. Canaries and pauses are a matter of the spec.
func (own) RollsOut(*v1alpha1.LiStatefulSet, int32) bool { return true }

// Creates is true.
func (own) Creates() bool { return true }

// Step creates, tends and deletes the Pod and its claims.
func (own) Step(in statefulpod.Input) statefulpod.Plan { return statefulpod.Make(in) }

// ComesBackAt is the approved revision.
func (own) ComesBackAt(_ *v1alpha1.LiStatefulSet, pod *v1alpha1.StatefulPod) string {
	return pod.Spec.Revision
}

// NextPod is the one that Step would create.
func (own) NextPod(pod *v1alpha1.StatefulPod, revision *v1alpha1.Revision, _ []corev1.Pod) (*corev1.Pod, unknownfields.Fields, error) {
	if revision == nil {
		return nil, unknownfields.Fields{}, fmt.Errorf("its Revision %s does not exist", pod.Spec.Revision)
	}
	return statefulpod.ToPod(pod, revision)
}

// MayDelete needs no read: whatever was edited since, the StatefulPod alone says what comes back.
func (own) MayDelete(Live, *v1alpha1.StatefulPod, *corev1.Pod) (bool, error) { return true, nil }
