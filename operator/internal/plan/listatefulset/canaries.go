package listatefulset

import (
	"slices"

	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// toCanaries returns the canary of each index that belongs to one. Canaries that list indices are assigned first, and of two that list
// the same index the first gets it. A canary by count or percent keeps its members as long as its size allows. It grows by the highest free
// indices, and shrinks by its own highest. Together such canaries leave at least one pod to the baseline.
func toCanaries(set *v1alpha1.LiStatefulSet, wanted []int32, stored map[int32]v1alpha1.StagedIndex) map[int32]string {
	canaries := set.Spec.Canaries
	if len(canaries) == 0 {
		return nil
	}
	canaryOf := map[int32]string{}
	for i := range canaries {
		for _, index := range canaries[i].Indices {
			if _, isWanted := slices.BinarySearch(wanted, index); isWanted && canaryOf[index] == "" {
				canaryOf[index] = canaries[i].Name
			}
		}
	}
	assignable := len(wanted) - 1 - len(canaryOf) // one index is left to the baseline
	stillNeeded := make([]int, len(canaries))
	for i := range canaries {
		stillNeeded[i] = canarySize(&canaries[i], len(wanted))
	}
	assignIfRoom := func(i int, index int32) {
		if stillNeeded[i] > 0 && assignable > 0 && canaryOf[index] == "" {
			canaryOf[index] = canaries[i].Name
			stillNeeded[i]--
			assignable--
		}
	}
	for i := range canaries {
		for _, index := range wanted {
			if stored[index].Canary == canaries[i].Name {
				assignIfRoom(i, index)
			}
		}
	}
	for i := range canaries {
		for _, index := range slices.Backward(wanted) {
			assignIfRoom(i, index)
		}
	}
	return canaryOf
}

// canarySize returns how many of n pods a canary by count or percent gets: at least 1 and at most n-1. It returns 0 for a canary by indices.
func canarySize(c *v1alpha1.Canary, n int) int {
	if c.Count == nil && c.Percent == nil {
		return 0
	}
	size := int(ptr.Deref(c.Count, 0))
	if c.Percent != nil {
		size = (int(*c.Percent)*n + 99) / 100
	}
	return min(max(1, size), n-1)
}
