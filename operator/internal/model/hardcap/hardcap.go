// Package hardcap resolves a set's spec.maxUnavailable to a number of pods. All planners must get the same number:
// otherwise one planner waits for a step that another planner sees no need for.
package hardcap

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/workload"
)

// MaxUnavailable is how many pods of the set may be down at once. A percentage refers to the wanted indices that have been
// available once: a share of pods that are still to come could be all pods that serve. For served see EverAvailable.
// Resting is the number of available pods in blocks that wanted leaves out.
func MaxUnavailable(set *v1alpha1.LiStatefulSet, wanted []int32, resting int, served func(index int32) bool) int32 {
	if set.Spec.MaxUnavailable == nil {
		return 1
	}
	return Of(set.Spec.MaxUnavailable, cmp.Or(resting+len(EverAvailable(set, wanted, served)), len(wanted)))
}

// Of resolves a number, or a percentage of so many pods. The result is rounded up, and at least 1.
func Of(maxUnavailable *intstr.IntOrString, pods int) int32 {
	n, err := intstr.GetScaledValueFromIntOrPercent(maxUnavailable, pods, true)
	if err != nil {
		return 1
	}
	return int32(max(1, n))
}

// Application gathers the cap of an application from its sets.
type Application struct{ named, largest int32 }

// With adds a set, whose own cap is that many pods.
func (a Application) With(set *v1alpha1.LiStatefulSet, own int32) Application {
	if m := set.Spec.ApplicationMaxUnavailable; m != nil && (a.named == 0 || *m < a.named) {
		a.named = *m
	}
	a.largest = max(a.largest, own)
	return a
}

// MaxUnavailable is the smallest that a set names, or else the largest of the sets' own.
func (a Application) MaxUnavailable() int32 {
	if a.named > 0 {
		return a.named
	}
	return max(1, a.largest)
}

// Served says whether the StatefulPod makes its index count. A guarded one exists only for a Pod that was seen.
func Served(s *v1alpha1.StatefulPod) bool {
	return s.Status.EverAvailable || !workload.OfPod(s).Creates()
}

// FoundRunning says whether every wanted index counts, since the set has just taken up pods that another controller creates.
// A pod that is missing then may have served before. The first status remembers them.
func FoundRunning(set *v1alpha1.LiStatefulSet) bool {
	return set.Status.ObservedGeneration == 0 && !workload.Of(set).Creates()
}

// EverAvailable keeps the indices that have been available once. The set's status remembers them. It may lag, so served says
// whether a StatefulPod of the index has Served. If the status cannot be read, every index counts.
//
// A guarded workload's pods join unasked, so there an index counts once it has had a Pod.
func EverAvailable(set *v1alpha1.LiStatefulSet, indices []int32, served func(index int32) bool) []int32 {
	if FoundRunning(set) {
		return slices.Clone(indices)
	}
	ranges, err := indexrange.Parse(set.Status.EverAvailable)
	return slices.DeleteFunc(slices.Clone(indices), func(i int32) bool {
		return err == nil && !served(i) && !slices.ContainsFunc(ranges, func(r indexrange.Range) bool { return r.First <= i && i <= r.Last })
	})
}
