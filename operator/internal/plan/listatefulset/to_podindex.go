package listatefulset

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/workload"
)

// IndexChanges is what changes in the set's blocks, in the order of the writes: Create, then Update. Both lists go from the
// highest block down, so that a shrinking set is never seen with a low index absent and a higher one still wanted. Only
// the block of anchorBlock goes first.
type IndexChanges struct {
	Create []v1alpha1.PodIndex
	Update []v1alpha1.PodIndex
}

// Empty reports whether all PodIndexes are up to date.
func (s IndexChanges) Empty() bool { return len(s.Create) == 0 && len(s.Update) == 0 }

// desired is the desired state as it is stored in the PodIndexes.
type desired struct {
	// blocks has the PodIndexes that were read, by block number.
	blocks map[int32]*v1alpha1.PodIndex
	// stored has the entries of all blocks, by index.
	stored map[int32]v1alpha1.StagedIndex
	// statefulPods has the newest StatefulPod of each index.
	statefulPods map[int32]*v1alpha1.StatefulPod
	// leavesNode has the indices whose pods are to leave their nodes.
	leavesNode map[int32]bool
	// restored has the restart ids of Pods without an owner. Such a Pod is only adopted with the id that it has.
	restored map[int32]string
}

func readDesired(in Input) desired {
	s := desired{
		blocks:       make(map[int32]*v1alpha1.PodIndex, len(in.Indexes)),
		stored:       make(map[int32]v1alpha1.StagedIndex, len(in.StatefulPods)),
		statefulPods: spodstate.NewestByIndex(in.StatefulPods),
		leavesNode:   map[int32]bool{},
		restored:     restoredRestarts(in.Pods),
	}
	for i := range in.Indexes {
		x := &in.Indexes[i]
		s.blocks[x.Spec.Block] = x
		for _, e := range x.Spec.Indices {
			s.stored[e.Index] = e
		}
		for m := range x.Spec.Maintenance {
			s.leavesNode[x.Spec.Maintenance[m].Index] = true
		}
	}
	return s
}

// indexLimit returns the highest index in use, plus one. An index is in use if it is Present, or has a StatefulPod but no PodIndex.
func (s desired) indexLimit(idle []*Block) int32 {
	limit := int32(0)
	for _, b := range idle {
		for _, r := range b.wanted {
			limit = max(limit, r.Last+1)
		}
	}
	for i, e := range s.stored {
		if e.Presence == v1alpha1.Present {
			limit = max(limit, i+1)
		}
	}
	for i := range s.statefulPods {
		if s.blocks[i/v1alpha1.BlockSize] == nil {
			limit = max(limit, i+1)
		}
	}
	return limit
}

// toPodIndexes makes each wanted index Present, with its Revision and restart id. Every other known index becomes
// Absent, except those in keptUntilReplaced. It never touches spec.maintenance.
func toPodIndexes(in Input, s desired, l layout, r revisions) IndexChanges {
	next := map[int32][]v1alpha1.StagedIndex{}
	for _, i := range s.knownIndices(l) {
		next[i/v1alpha1.BlockSize] = append(next[i/v1alpha1.BlockSize], desiredIndex(i, s, l, r))
	}
	var out IndexChanges
	blocks := s.blocksHighestFirst(next)
	if anchor, found := anchorBlock(in, s, l); found {
		// Creates come before updates, so a missing block above the anchor would be written first. It waits for the next plan.
		blocks = slices.DeleteFunc(blocks, func(b int32) bool {
			wouldOvertake := b > anchor && s.blocks[b] == nil && s.blocks[anchor] != nil
			return b == anchor || wouldOvertake
		})
		blocks = slices.Insert(blocks, 0, anchor)
	}
	for _, block := range blocks {
		old := s.blocks[block]
		indices := next[block]
		switch {
		case in.isIdleBlock(block):
			// An idle block was not read, and needs no write.
		case old == nil:
			out.Create = append(out.Create, newPodIndex(in.Set, block, indices))
		case old.Spec.SetGeneration != in.Set.Generation || !slices.Equal(old.Spec.Indices, indices):
			changed := old.DeepCopy()
			changed.Spec.SetGeneration = in.Set.Generation
			changed.Spec.Indices = indices
			out.Update = append(out.Update, *changed)
		}
	}
	return out
}

// knownIndices lists, ascending, the indices that are wanted, are in a PodIndex, or have a StatefulPod.
func (s desired) knownIndices(l layout) []int32 {
	all := slices.Clone(l.wanted)
	for i := range s.stored {
		if !l.wantsIndex(i) {
			all = append(all, i)
		}
	}
	for i := range s.statefulPods {
		if _, seen := s.stored[i]; !seen && !l.wantsIndex(i) {
			all = append(all, i)
		}
	}
	slices.Sort(all)
	return all
}

// blocksHighestFirst lists the blocks that exist or are needed. Even a set without pods needs block 0, which remembers the
// set's generation.
func (s desired) blocksHighestFirst(next map[int32][]v1alpha1.StagedIndex) []int32 {
	blocks := slices.AppendSeq(slices.AppendSeq([]int32{0}, maps.Keys(next)), maps.Keys(s.blocks))
	slices.SortFunc(blocks, func(a, b int32) int { return cmp.Compare(b, a) })
	return slices.Compact(blocks)
}

// desiredIndex returns the PodIndex entry for one index. A LiStatefulSet gets BySpec as it is. A guarded workload uses only the
// index of BySpec, and takes the revision and the restart id from the workload and the StatefulPod.
func desiredIndex(i int32, s desired, l layout, r revisions) v1alpha1.StagedIndex {
	old := s.stored[i]
	switch {
	case l.keptUntilReplaced[i]:
		old.Canary = ""
		return old
	case !l.wantsIndex(i):
		return v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Absent}
	}
	pod := s.statefulPods[i]
	return workload.Of(l.set).Member(l.set, workload.Member{
		BySpec: v1alpha1.StagedIndex{Index: i, Presence: v1alpha1.Present, Canary: l.canary[i], Revision: r.revisionFor(l.canary[i], old, pod), Restart: restartOf(i, s, l)},
		Pod:    pod, Available: pod != nil && countsAsAvailable(pod), Leaves: s.leavesNode[i],
	})
}

// restartOf returns the id of the last restart that was requested for the index. A recreated pod gets the id that is requested
// now, so that it is not restarted again. A restart to grow the pod's volumes may replace the id; see remounts.restartID.
func restartOf(i int32, s desired, l layout) string {
	old := s.stored[i]
	pod := s.statefulPods[i]
	id := old.Restart
	requested := ""
	switch {
	case l.restart != "" && (len(l.restartIndices) == 0 || l.restartIndices.Has(i)):
		id = l.restart
		requested = l.restart
	case old.Presence != v1alpha1.Present && pod != nil:
		id = pod.Spec.Restart // the index is wanted again before its StatefulPod was deleted
	case old.Presence != v1alpha1.Present:
		id = s.restored[i]
	}
	if pod == nil {
		return id
	}
	return l.remounts.restartID(pod, id, requested)
}

func newPodIndex(set *v1alpha1.LiStatefulSet, block int32, indices []v1alpha1.StagedIndex) v1alpha1.PodIndex {
	meta := ownMeta(set, v1alpha1.PodIndexName(set.Name, block))
	meta.Labels[v1alpha1.LabelBlock] = strconv.Itoa(int(block))
	return v1alpha1.PodIndex{
		ObjectMeta: meta,
		Spec: v1alpha1.PodIndexSpec{
			Set: set.Name, Application: set.ApplicationName(), Block: block,
			SetGeneration: set.Generation, Indices: indices,
		},
	}
}
