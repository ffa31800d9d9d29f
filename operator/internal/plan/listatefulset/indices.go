package listatefulset

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
)

// Replicas is the number of pods the set wants.
func Replicas(set *v1alpha1.LiStatefulSet) int32 { return ptr.Deref(set.Spec.Replicas, 1) }

// layout is which indices are wanted and what each is for.
// The wanted indices follow from the spec, without a record of earlier scale-ins. A crash between the writes of two blocks would
// corrupt such a record, and leave permanent gaps. Canaries are remembered in the PodIndex, because moving one costs two restarts.
type layout struct {
	set *v1alpha1.LiStatefulSet
	// wanted indices, ascending, without those at rest.
	wanted []int32
	// canary that a wanted index belongs to; the others are the baseline.
	canary map[int32]string
	// leaving are reserved indices that stay until every wanted one has been available.
	leaving map[int32]bool
	// restart is the id asked for, of those in restarted; of all when that is empty.
	restart   string
	restarted sets.Set[int32]
	// remounts has the indices whose volumes wait for a restart.
	remounts remounts
}

func (l layout) wants(index int32) bool {
	_, found := slices.BinarySearch(l.wanted, index)
	return found
}

func toLayout(in Input, s desired) layout {
	wanted, known := workload.Of(in.Set).Indices(in.Set, cmp.Or(s.top(in.Resting), stoppedTop(in.Set)))
	if !known {
		wanted = s.known(layout{}) // so that none is scaled in
	}
	l := layout{set: in.Set, wanted: wanted}
	l.canary = toCanaries(in.Set, l.wanted, s.before)
	l.wanted = in.awake(l.wanted)
	l.leaving, l.remounts = leaving(in, s, l.wanted), toRemounts(in, s)
	if r := in.Set.Spec.Restart; r != nil {
		l.restart, l.restarted = r.ID, sets.New(r.Indices...)
	}
	return l
}

// anchor is the block that has to be written before all others, if there is one: that of the highest wanted index, while
// this index is not Present and a higher one leaves. A crash after the higher one's write would leave top too low, and
// an index that scaleIn names would stay in its place.
func anchor(in Input, s desired, l layout) (block int32, found bool) {
	if in.Set.Spec.ScaleIn == nil || len(in.Set.Spec.ScaleIn.Indices) == 0 || len(l.wanted) == 0 {
		return 0, false
	}
	highest := l.wanted[len(l.wanted)-1]
	return highest / v1alpha1.BlockSize, s.before[highest].Presence != v1alpha1.Present && highest < s.top(in.Resting)
}

// leaving keeps reserved indices that serve until those in their place have been available once. Those below
// ordinals.start count as reserved.
func leaving(in Input, s desired, wanted []int32) map[int32]bool {
	reserved, first := sets.New(in.Set.Spec.ReservedIndices...), in.Set.FirstIndex()
	if len(reserved) == 0 && first == 0 {
		return nil
	}
	ever := map[int32]bool{}
	for i := range in.StatefulPods {
		if in.StatefulPods[i].Status.EverAvailable {
			ever[in.StatefulPods[i].Spec.Index] = true
		}
	}
	if !slices.ContainsFunc(wanted, func(i int32) bool { return !ever[i] }) {
		return nil
	}
	stay := map[int32]bool{}
	for i := range ever {
		if (reserved.Has(i) || i < first) && s.before[i].Presence == v1alpha1.Present {
			stay[i] = true
		}
	}
	return stay
}
