package listatefulset

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
	"assent.dev/assent/operator/internal/model/workload"
)

// Block is all that a look needs of a block at rest. Each of its wanted indices has one pod, which is available and no canary.
// The status only counts such pods. Nobody changes a Block once it is made.
type Block struct {
	name   string
	number int32
	wanted []indexrange.Range
	// pods are its StatefulPods, ready its Pods that are Ready, and updated as in the status.
	pods, ready, updated int32
	// pending: an Operation is still to be made, or to end.
	pending bool
	// uses and references are as the functions of those names tell. desired are the PodIndex's Revisions, running the Pods'.
	uses       map[string]int32
	references map[string]bool
	desired    []string
	running    []string
	// selectedBy are the disruption budgets that select a Pod of it.
	selectedBy []string
	open       []v1alpha1.Operation
}

// Basis is what Blocks depend on besides their own objects: the set, its Revisions and the budgets.
func Basis(in Input) string {
	parts := []string{fmt.Sprint(in.Set.UID, " ", in.Set.Generation, " ", in.Set.Annotations[v1alpha1.AnnotationBreakGlass])}
	for i := range in.Revisions {
		parts = append(parts, string(in.Revisions[i].UID))
	}
	for i := range in.Budgets {
		parts = append(parts, fmt.Sprint(in.Budgets[i].UID, " ", in.Budgets[i].Generation))
	}
	slices.Sort(parts)
	return strings.Join(parts, "\n")
}

// Size is the number of StatefulPods, with those at rest.
func (in Input) Size() int32 {
	n := int32(len(in.StatefulPods))
	for _, b := range in.Resting {
		n += b.pods
	}
	return n
}

// rests says whether a look leaves that block out.
func (in Input) rests(number int32) bool {
	return slices.ContainsFunc(in.Resting, func(b *Block) bool { return b.number == number })
}

// awake drops the indices of the resting blocks from an ascending list, which it reuses.
func (in Input) awake(indices []int32) []int32 {
	for _, b := range in.Resting {
		for _, r := range b.wanted {
			from, _ := slices.BinarySearch(indices, r.First)
			to, _ := slices.BinarySearch(indices, r.Last+1)
			indices = append(indices[:from], indices[to:]...)
		}
	}
	return indices
}

// toResting plans which blocks the next look may leave out. None while the PodIndexes or the claims are to change, or something
// may be taken over. None of a stopped set, whose claims tell its members, nor beside an override, which may name any Operation.
func toResting(in Input, f facts, p Plan) map[string]*Block {
	changes := f.revisions.problem != nil || !p.IndexChanges.Empty() || len(p.Revisions)+len(p.Claims) > 0 || !p.Scale.Empty()
	found := len(in.Found.Indexes)+len(in.Found.StatefulPods) > 0
	if int(in.Size()) <= in.WholeUpTo || changes || found || len(stopped(in)) > 0 || in.Set.Annotations[v1alpha1.AnnotationBreakGlass] != "" {
		return nil
	}
	resting := make(map[string]*Block, len(in.Resting))
	for _, b := range in.Resting {
		resting[b.name] = b
	}
	for number, part := range calmBlocks(in, f) {
		if b := sumUp(number, part, f); b != nil {
			resting[b.name] = b
		}
	}
	return resting
}

// calmBlocks splits the input by block. It leaves out those with a pod of which the status may have more to say than a count.
func calmBlocks(in Input, f facts) map[int32]*Input {
	parts := map[int32]*Input{}
	for number, x := range f.desired.blocks {
		parts[number] = &Input{Set: in.Set, Indexes: []v1alpha1.PodIndex{*x}, Budgets: in.Budgets}
	}
	for i := range in.StatefulPods {
		if p := &in.StatefulPods[i]; !calm(p, f) {
			delete(parts, p.Spec.Index/v1alpha1.BlockSize)
		}
	}
	for i := range in.StatefulPods {
		if part := parts[in.StatefulPods[i].Spec.Index/v1alpha1.BlockSize]; part != nil {
			part.StatefulPods = append(part.StatefulPods, in.StatefulPods[i])
		}
	}
	for i := range in.Pods {
		if index, ok := v1alpha1.IndexOf(in.Pods[i].Labels); ok && parts[index/v1alpha1.BlockSize] != nil {
			part := parts[index/v1alpha1.BlockSize]
			part.Pods = append(part.Pods, in.Pods[i])
		}
	}
	for _, part := range parts {
		for i := range in.Operations {
			if o := &in.Operations[i]; o.Spec.PodIndex == part.Indexes[0].Name && !o.Ended() {
				part.Operations = append(part.Operations, *o)
			}
		}
	}
	return parts
}

func calm(p *v1alpha1.StatefulPod, f facts) bool {
	alone := f.desired.statefulPods[p.Spec.Index] == p
	serves := p.Spec.State == v1alpha1.Running && available(p) && p.Status.EverAvailable
	troubled := p.Status.Ended != nil && p.Status.Ended.Times > 1 || meta.IsStatusConditionFalse(p.Status.Conditions, v1alpha1.ConditionPodAccepted)
	return alone && serves && !troubled && f.layout.wants(p.Spec.Index) && f.layout.canary[p.Spec.Index] == ""
}

// sumUp counts one block as the status counts a set; nil if it may not rest.
func sumUp(number int32, part *Input, f facts) *Block {
	b := &Block{name: part.Indexes[0].Name, number: number, pods: int32(len(part.StatefulPods)), ready: ready(part.Pods), open: part.Operations}
	var wanted []int32
	for _, e := range part.Indexes[0].Spec.Indices {
		if e.Presence == v1alpha1.Present {
			wanted = append(wanted, e.Index)
		}
		b.desired = withOnce(b.desired, e.Revision)
	}
	if len(wanted) != len(part.StatefulPods) || claimsAsWanted(*part).Status != metav1.ConditionTrue {
		return nil
	}
	v := &view{in: *part, facts: f}
	v.countPods()
	b.wanted, b.updated, b.pending, b.uses, b.references = indexrange.Of(wanted), v.updated, v.unreserved(), uses(*part), references(*part)
	for i := range part.StatefulPods {
		b.running = withOnce(b.running, part.StatefulPods[i].Status.PodRevision)
	}
	for i := range part.Budgets {
		if workload.Selects(&part.Budgets[i], part.Pods...) {
			b.selectedBy = append(b.selectedBy, part.Budgets[i].Name)
		}
	}
	return b
}

func withOnce(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}
