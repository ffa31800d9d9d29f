package operation

import (
	"fmt"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// group are the live disruptions of a set's pods on one node.
type group struct{ set, node string }

// groupNodes groups the pods that leave a node together.
func (snap *snapshot) groupNodes() {
	snap.groups, snap.denied = map[group][]*instance{}, map[string]*instance{}
	for _, i := range snap.instances {
		node := i.op.Spec.Target.Node
		if node == "" || i.status.state.Ended() {
			continue
		}
		if i.op.Spec.Type == v1alpha1.Disrupt {
			g := group{i.op.Spec.Set, node}
			snap.groups[g] = append(snap.groups[g], i)
		}
		if i.status.state == v1alpha1.Denied {
			snap.denied[node] = i
		}
	}
	snap.countWaiting()
}

// together maps the indices whose pods are taken from a node, of sets that count those as one.
func (snap *snapshot) together() map[indexKey]indexKey {
	units := map[indexKey]indexKey{}
	for g, list := range snap.groups {
		if s := snap.sets[g.set]; s == nil || NodeGroupOf(s) != v1alpha1.NodeGroupTogether {
			continue
		}
		for _, i := range list {
			if s := i.old.statefulPod; i.status.state.InFlight() || s != nil && s.Spec.OutOfService {
				units[i.indexKey()] = list[0].indexKey()
			}
		}
	}
	return units
}

// counts is the index that a step's pod counts as: with the others of its node only if it is the node that it is to leave.
func (snap *snapshot) counts(i *instance) indexKey {
	if i.op.Spec.Type == v1alpha1.Disrupt && !i.isRebuild() && NodeGroupOf(i.set) == v1alpha1.NodeGroupTogether {
		return snap.groups[group{i.op.Spec.Set, i.op.Spec.Target.Node}][0].indexKey()
	}
	return i.indexKey()
}

// surplus is how many more pods of a set may be down than maxUnavailable says, because those of one node count as one.
func (snap *snapshot) surplus(set string) int32 {
	var peak int32
	for g, list := range snap.groups {
		if s := snap.sets[set]; g.set == set && s != nil && NodeGroupOf(s) == v1alpha1.NodeGroupTogether {
			peak = max(peak, int32(len(list))-1)
		}
	}
	return peak
}

// wholeNode holds all pods of a node if they cannot leave together, since half a drain is of no use.
func (snap *snapshot) wholeNode(i *instance) v1alpha1.Reason {
	node := i.op.Spec.Target.Node
	if d := snap.denied[node]; d != nil && d != i {
		return v1alpha1.Reason{Code: acmrequest.CodeNodeDenied, Message: fmt.Sprintf(
			"%s may not leave node %s (%s); half a drain helps nobody, so this one stays until that changes", d.spec.Pod, node, d.lastDecision.Code())}
	}
	if i.set == nil || NodeGroupOf(i.set) == v1alpha1.NodeGroupTogether || !snap.emptied(i) {
		return v1alpha1.Reason{}
	}
	size, limit := snap.waiting[group{i.set.Name, node}], snap.maxUnavailable(i.set.Name)
	if size <= limit {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodeNodeGroup, Message: fmt.Sprintf(
		"%d pods of set %s would wait for node %s and at most %d may be down; raise spec.maxUnavailable, or let spec.disruption.nodeGroup be "+
			"Together or Swap", size, i.set.Name, node, limit)}
}

// emptied says whether all pods are to leave the instance's node, and not this one alone.
func (snap *snapshot) emptied(i *instance) bool {
	x := snap.indexes[i.op.Spec.PodIndex]
	return x != nil && slices.ContainsFunc(x.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Index == i.spec.Index && m.Emptied })
}

// countWaiting counts, for each group, the set's pods that are down together once the node is emptied: those that come back nowhere
// else. Whether somebody has asked for them yet does not matter: kubectl drain comes for each in its own time.
func (snap *snapshot) countWaiting() {
	snap.waiting = map[group]int32{}
	for _, s := range snap.statefulPods {
		g := group{s.Spec.Set, s.Status.Node}
		wanted := snap.desired[indexKey{s.Spec.Set, s.Spec.Index}].Presence == v1alpha1.Present
		if len(snap.groups[g]) > 0 && wanted && maintenance.On(s, g.node) && maintenance.WaitsForNode(snap.sets[g.set], s) {
			snap.waiting[g]++
		}
	}
	for g := range snap.groups {
		for _, b := range snap.in.Idle {
			if b.set == g.set {
				snap.waiting[g] += b.waitsFor[g.node]
			}
		}
	}
}

// fewSwaps: two copies of many pods at once would be too much for a cluster to hold or to fill.
func (snap *snapshot) fewSwaps(i *instance) v1alpha1.Reason {
	limit := int32(1)
	if i.set != nil && i.set.Spec.Swap != nil && i.set.Spec.Swap.MaxOpen != nil {
		limit = *i.set.Spec.Swap.MaxOpen
	}
	if i.begun() {
		return v1alpha1.Reason{}
	}
	var open int32
	first := ""
	before := true
	for _, o := range snap.instances {
		if o == i {
			before = false
		}
		// Those that wait before this one count too: an application must not prepare for two where one may come.
		counts := o.begun() || before && o.status.state == v1alpha1.Waiting
		if o.op.Spec.Type != v1alpha1.SwapPods || o.op.Spec.Set != i.op.Spec.Set || o.status.state.Ended() || !counts {
			continue
		}
		if open++; first == "" {
			first = o.spec.Pod
		}
	}
	if open < limit {
		return v1alpha1.Reason{}
	}
	return v1alpha1.Reason{Code: acmrequest.CodeSwaps, Message: fmt.Sprintf(
		"%d of at most %d pods of set %s are being moved (%s); asked once that has ended", open, limit, i.op.Spec.Set, first)}
}

// begun says whether a stage of the swap was approved and not taken back.
func (i *instance) begun() bool {
	g := grantOf(i.old.statefulPod)
	return i.next.statefulPod != nil || g != nil && g.Operation == i.op.Name
}
