package wouldhold

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// isInLast reports whether the step is in Last already. Those versions kept no list Counted, so only Last shows what they have counted.
func isInLast(sum *v1alpha1.WouldHold, s v1alpha1.ObservedStep) bool {
	return slices.ContainsFunc(sum.Last, func(o v1alpha1.ObservedStep) bool {
		return o.Pod == s.Pod && o.PodUID == s.PodUID && o.Type == s.Type
	})
}
