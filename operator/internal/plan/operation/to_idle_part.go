package operation

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

// A node has a few pods of nearly every block, so a drain leaves no block idle. A part is a Block that summarizes only the idle pods of
// a busy block. A reconcile then reads that block's PodIndex and Operations, and of its pods only the busy ones.

// BusyPods names the Pods and StatefulPods of a part's block that a reconcile still reads. It is empty for a whole idle block.
func (b *Block) BusyPods() sets.Set[string] { return b.busyPods }

func (b *Block) isPart() bool { return len(b.busyPods) > 0 }

// summarizes reports whether the index is one of the Block's. The Block may be nil.
func (b *Block) summarizes(index int32) bool {
	return b != nil && slices.ContainsFunc(b.wanted, func(r indexrange.Range) bool { return r.First <= index && index <= r.Last })
}

// partsOf returns the input's parts, by the name of their block.
func partsOf(in Input) map[string]*Block {
	parts := map[string]*Block{}
	for _, b := range in.Idle {
		if b.isPart() {
			parts[b.name] = b
		}
	}
	return parts
}

// outdatedParts names the blocks whose PodIndex or Operations now concern a pod of their part.
func outdatedParts(in Input) sets.Set[string] {
	parts := partsOf(in)
	outdated := sets.KeySet(parts)
	for i := range in.Indexes {
		if x := &in.Indexes[i]; parts[x.Name] != nil && parts[x.Name].isLeftAloneBy(x) {
			outdated.Delete(x.Name)
		}
	}
	for i := range in.Operations {
		op := &in.Operations[i]
		if part := parts[op.Spec.PodIndex]; part != nil && !recordsCompletion(op) && !part.busyPods.HasAll(podsOf(op)...) {
			outdated.Insert(part.name)
		}
	}
	return outdated
}

// isLeftAloneBy reports whether the PodIndex wants all pods of the part, and asks none of them to leave its node.
func (b *Block) isLeftAloneBy(x *v1alpha1.PodIndex) bool {
	wanted := 0
	for i := range x.Spec.Indices {
		if e := &x.Spec.Indices[i]; e.Presence == v1alpha1.Present && b.summarizes(e.Index) {
			wanted++
		}
	}
	return wanted == b.pods && !slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return b.summarizes(m.Index) })
}

// podsOf names the pods of an Operation's steps, and the replacements of a swap.
func podsOf(op *v1alpha1.Operation) (names []string) {
	for n := range op.Spec.Instances {
		spec := &op.Spec.Instances[n]
		names = append(names, spec.Pod)
		if op.Spec.Type == v1alpha1.SwapPods {
			names = append(names, v1alpha1.PodName(op.Spec.Set, spec.Index, spec.Replacement))
		}
	}
	return names
}

// summarizeIdlePart returns the part of a busy block that was read whole, or nil if it gets none.
//
// One pod of a part stands for all when a step needs another copy of its data. So the set must be large, and the part's pods must run one
// revision on several nodes: then such a copy is on another node, whichever node the step is about.
func (snap *snapshot) summarizeIdlePart(x *v1alpha1.PodIndex, steps []*instance, busy map[indexKey]bool) *Block {
	set := x.Spec.Set
	if _, idle := snap.idleIndices(set); len(snap.wanted[set])+idle <= snap.in.WholeUpTo {
		return nil
	}
	part := &Block{name: x.Name, set: set, number: x.Spec.Block, busyPods: sets.New[string]()}
	concerned := sets.New[int32]()
	for _, i := range steps {
		concerned.Insert(i.spec.Index)
		part.busyPods.Insert(i.spec.Pod)
		if name := i.replacementName(); name != "" {
			part.busyPods.Insert(name)
		}
	}
	for i := range x.Spec.Maintenance {
		concerned.Insert(x.Spec.Maintenance[i].Index)
	}
	var idle []*v1alpha1.StatefulPod
	for offset := range int32(v1alpha1.BlockSize) {
		key := indexKey{set, x.Spec.Block*v1alpha1.BlockSize + offset}
		for _, s := range snap.byIndex[key] {
			runsSameRevision := len(idle) == 0 || s.Spec.Revision == idle[0].Spec.Revision
			if !busy[key] && !concerned.Has(key.index) && runsSameRevision && snap.podIsIdle(s) {
				idle = append(idle, s)
			} else {
				part.busyPods.Insert(s.Name)
			}
		}
	}
	snap.summarizePods(part, idle)
	if !part.isPart() || len(part.nodes) < 2 {
		return nil
	}
	return part
}
