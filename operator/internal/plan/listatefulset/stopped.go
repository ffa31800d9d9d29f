package listatefulset

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// stoppedIndices returns the indices that still have PVCs while the set has zero replicas. Such a set is stopped, not empty: its
// pods return as the members that they were. Bootstrapping a new cluster could lose data that only one member has.
// The result is empty for a set that does not reuse PVCs.
func stoppedIndices(in Input) map[int32]bool {
	// A set that comes back with too few pods for a majority is still stopped: no member has written without the others.
	available := func(s v1alpha1.StatefulPod) bool { return s.Status.Available }
	stopped := map[int32]bool{}
	serves := slices.ContainsFunc(in.StatefulPods, available) || int(in.Size()) > len(in.StatefulPods)
	isRunning := Replicas(in.Set) > 0 && serves
	if isRunning || !in.Set.ReusesClaims() {
		return stopped
	}
	for i := range in.PVCs {
		c := &in.PVCs[i]
		if index, _, ok := v1alpha1.IdentityOf(c.Labels); ok && c.DeletionTimestamp.IsZero() && isPVCNameOfSet(in.Set, c.Name) {
			stopped[index] = true
		}
	}
	return stopped
}

// stoppedIndexLimit returns the highest member's index of a stopped set, plus one. Without it, an index that scaleIn.indices removed earlier
// would start in that member's place.
func stoppedIndexLimit(set *v1alpha1.LiStatefulSet) int32 {
	members, err := indexrange.Parse(set.Status.EverAvailable)
	if err != nil || len(members) == 0 {
		return 0
	}
	members = indexrange.Join(members)
	return members[len(members)-1].Last + 1
}
