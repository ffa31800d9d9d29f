package podindex

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
)

// SortForRemoval puts StatefulPods into the order in which a scale-in of the set takes them.
func SortForRemoval(set *v1alpha1.LiStatefulSet, pods []*v1alpha1.StatefulPod) {
	l := &ledger{in: Input{Set: set}}
	slices.SortFunc(pods, func(a, b *v1alpha1.StatefulPod) int {
		if l.firstToRemove(a, b) == a {
			return -1
		}
		return 1
	})
}
