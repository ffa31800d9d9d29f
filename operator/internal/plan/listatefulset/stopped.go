package listatefulset

import (
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// stopped are the indices that still have claims while the set has zero replicas. Such a set is stopped, not empty: its
// pods return as the members that they were. Beginning a new cluster could lose data that only one member has.
func stopped(in Input) map[int32]bool {
	// A set that comes back with too few pods for a majority is still stopped: nobody has gone on without the others.
	available := func(s v1alpha1.StatefulPod) bool { return s.Status.Available }
	waiting := map[int32]bool{}
	serves := slices.ContainsFunc(in.StatefulPods, available) || int(in.Size()) > len(in.StatefulPods)
	if Replicas(in.Set) > 0 && serves || !in.Set.ReusesClaims() {
		return waiting
	}
	for i := range in.Claims {
		c := &in.Claims[i]
		if index, _, ok := v1alpha1.IdentityOf(c.Labels); ok && c.DeletionTimestamp.IsZero() && madeFor(in.Set, c.Name) {
			waiting[index] = true
		}
	}
	return waiting
}

// stoppedTop is one past the highest member of a stopped set. Without it, an index that scaleIn.indices took out earlier
// would start in that member's place.
func stoppedTop(set *v1alpha1.LiStatefulSet) int32 {
	members, err := indexrange.Parse(set.Status.EverAvailable)
	if err != nil || len(members) == 0 {
		return 0
	}
	members = indexrange.Join(members)
	return members[len(members)-1].Last + 1
}
