package maintain

import (
	"maps"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// allAreScoredUpTo is kube-scheduler's minFeasibleNodesToFind. Of more nodes it scores a sample, which may lack a zone's done nodes.
const allAreScoredUpTo = 100

// zoneNodes has the open nodes of the pool in one zone.
type zoneNodes struct {
	name          string
	done, pending map[*corev1.Node]bool
}

// preference returns the pending nodes that the scheduler should avoid while the taken ones are drained.
//
// In kube-scheduler's default profile, TaintToleration weighs 3, and each spread or affinity 2. So a PreferNoSchedule taint outweighs
// what a pod prefers. A zone's pending nodes are therefore avoided only if its done nodes serve the pods as well as they would.
// Each pod then has an untainted node in each zone that it could have chosen, and its own preferences decide among those.
func (s *survey) preference(done map[string]bool, remaining, taken []string) (p upgrade.Preference) {
	if len(done) == 0 || len(done)+len(remaining) > allAreScoredUpTo || s.takesPreferenceForRule() {
		return p
	}
	moving := s.movingPods(remaining, taken)
	if slices.ContainsFunc(moving, func(r *resident) bool { return r.hasOtherPreferences() || len(r.eligible) > allAreScoredUpTo }) {
		return p
	}
	zones := s.openNodesByZone(done, slices.DeleteFunc(slices.Clone(remaining), func(name string) bool { return slices.Contains(taken, name) }))
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		z := zones[name]
		if len(z.done) > 0 && len(z.pending) > 0 && s.doneNodesSuffice(z, moving, taken) {
			p.Avoid = append(p.Avoid, sortedNames(z.pending)...)
			p.Instead = append(p.Instead, sortedNames(z.done)...)
		}
	}
	return p
}

// takesPreferenceForRule reports whether the cluster runs something that ignores a taint's effect. Karpenter would see no room on a
// tainted node and add another, and Rook would not count it as a node for OSDs.
func (s *survey) takesPreferenceForRule() bool {
	hasRook := s.fit.HasPodWith("app", "rook-ceph-operator") || s.fit.HasPodWith("app", "rook-ceph-osd")
	hasKarpenter := s.fit.HasNodeWith(nodestate.LabelKarpenterPool) || s.fit.HasPodWith("app.kubernetes.io/name", "karpenter")
	return hasRook || hasKarpenter
}

func (s *survey) openNodesByZone(done map[string]bool, pending []string) map[string]zoneNodes {
	zones := map[string]zoneNodes{}
	for _, n := range s.nodes {
		name := n.Labels[corev1.LabelTopologyZone]
		if zones[name].done == nil {
			zones[name] = zoneNodes{name: name, done: map[*corev1.Node]bool{}, pending: map[*corev1.Node]bool{}}
		}
		switch {
		case !nodefit.IsOpen(n):
		case done[n.Name] && !isAvoidedByOthers(n):
			zones[name].done[n] = true
		case slices.Contains(pending, n.Name):
			zones[name].pending[n] = true
		}
	}
	return zones
}

// isAvoidedByOthers reports whether the node has a PreferNoSchedule taint, as when cluster-autoscaler finds it unneeded.
func isAvoidedByOthers(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectPreferNoSchedule })
}

func sortedNames(nodes map[*corev1.Node]bool) (names []string) {
	for n := range nodes {
		names = append(names, n.Name)
	}
	slices.Sort(names)
	return names
}

// movingPods returns the pods that may start on one of the remaining nodes: those of the taken nodes, and those that are not scheduled.
// A pod that is terminating counts too, since its successor may not exist yet.
func (s *survey) movingPods(remaining, taken []string) (moving []*resident) {
	for _, name := range taken {
		moving = append(moving, s.on[name]...)
	}
	return slices.DeleteFunc(append(moving, s.unscheduled...), func(r *resident) bool {
		s.computeConstraints(r)
		return !s.mayMove(r) || !slices.ContainsFunc(r.eligible, func(n *corev1.Node) bool { return slices.Contains(remaining, n.Name) })
	})
}

func (s *survey) mayMove(r *resident) bool {
	s.computePinned(r)
	return !belongsToNode(r.Pod) && (!r.pinned || r.volumesUnknown)
}

// doneNodesSuffice reports whether the zone's done nodes can take all moving pods that its pending nodes could, also those of other zones.
// After those they must have room for any one pod of the pending nodes, which a rollout may replace meanwhile.
func (s *survey) doneNodesSuffice(z zoneNodes, moving []*resident, taken []string) bool {
	m := newMoves(taken...)
	for _, r := range moving {
		m.to[r] = nil
	}
	// The zone's own pods come first. Only they lose a spread over nodes here, since the others can stay in their zones.
	own := slices.DeleteFunc(slices.Clone(moving), func(r *resident) bool { return !s.mayBeOfZone(r, z.name) })
	for _, r := range own {
		if !s.placeOnDoneNode(r, z, m) {
			return false
		}
	}
	for _, r := range moving {
		if !s.mayBeOfZone(r, z.name) && !s.reserveRoom(r, z, m) {
			return false
		}
	}
	for n := range z.pending {
		for _, r := range s.on[n.Name] {
			if s.mayMove(r) && !s.fitsOneOf(z.done, r, m) {
				return false
			}
		}
	}
	return s.rolloutsKeepSpread(z, m)
}

// rolloutsKeepSpread reports whether each workload that prefers a spread would keep it, if a rollout replaced its pods on the zone's
// pending nodes. Those pods would land on done nodes, which no later drain spreads out again.
func (s *survey) rolloutsKeepSpread(z zoneNodes, m *moves) bool {
	byWorkload := map[string][]*resident{}
	for _, name := range sortedNames(z.pending) {
		for _, r := range s.on[name] {
			if len(nodefit.PreferredSpreadsOf(r.Pod)) > 0 && s.mayMove(r) {
				byWorkload[r.workloadID()] = append(byWorkload[r.workloadID()], r)
			}
		}
	}
	for _, pods := range byWorkload {
		rollout := m.clone()
		for _, r := range pods {
			s.computeConstraints(r)
			rollout.to[r] = nil
			if !s.placeOnDoneNode(r, z, rollout) {
				return false
			}
		}
	}
	return true
}

func (s *survey) mayBeOfZone(r *resident, zone string) bool {
	return r.node == "" || s.byName[r.node].Labels[corev1.LabelTopologyZone] == zone
}

// placeOnDoneNode moves the pod to a done node. It reports false if a pending node would be a better place: because no done node
// takes the pod, or because it would have more peers there.
func (s *survey) placeOnDoneNode(r *resident, z zoneNodes, m *moves) bool {
	allowed := s.placementRules(r, m)
	peers := s.peersByNode(r, m)
	var best *corev1.Node
	fewestOnPending := math.MaxInt
	for _, n := range r.eligible {
		switch {
		case !allowed(n) || !s.hasRoomFor(r, n, m):
		case z.pending[n]:
			fewestOnPending = min(fewestOnPending, peers[n])
		case z.done[n] && (best == nil || peers[n] < peers[best]):
			best = n
		}
	}
	if best == nil {
		return fewestOnPending == math.MaxInt
	}
	m.to[r] = best
	m.requestedOn(best).Add(r.requests)
	return peers[best] <= fewestOnPending
}

// reserveRoom counts the requests of a pod that may come from another zone. It reports false if only a pending node could take it.
func (s *survey) reserveRoom(r *resident, z zoneNodes, m *moves) bool {
	n := s.roomiestOf(z.done, r, m)
	if n == nil {
		return !s.fitsOneOf(z.pending, r, m)
	}
	m.requestedOn(n).Add(r.requests)
	return true
}

// roomiestOf returns the one of the nodes that has the most room after it has taken the pod, or nil. It ignores rules between pods.
func (s *survey) roomiestOf(nodes map[*corev1.Node]bool, r *resident, m *moves) (best *corev1.Node) {
	bestRoom := -1.0
	for _, n := range r.eligible {
		if !nodes[n] {
			continue
		}
		if room, short := s.roomAfter(r, n, math.MinInt32, m); short == "" && room > bestRoom {
			best = n
			bestRoom = room
		}
	}
	return best
}

// fitsOneOf reports whether one of the nodes has room for the pod. It ignores rules between pods, which are costly to look up.
func (s *survey) fitsOneOf(nodes map[*corev1.Node]bool, r *resident, m *moves) bool {
	for n := range nodes {
		if s.hasRoomFor(r, n, m) && r.isEligibleFor(n) {
			return true
		}
	}
	return false
}

// hasRoomFor counts no room that takes a preemption: the scheduler preempts only if no node at all has room.
func (s *survey) hasRoomFor(r *resident, n *corev1.Node, m *moves) bool {
	_, short := s.roomAfter(r, n, math.MinInt32, m)
	return short == ""
}

// peersByNode counts the pods that this one would rather not share a node with, after the moves so far. Those are the pods that its
// preferences select, and the replicas of its workload, which kube-scheduler spreads by default.
func (s *survey) peersByNode(r *resident, m *moves) map[*corev1.Node]int {
	var selectors []labels.Selector
	for _, term := range nodefit.PreferredSpreadsOf(r.Pod) {
		selectors = append(selectors, nodefit.SelectorOf(term.LabelSelector))
	}
	peers := map[*corev1.Node]int{}
	for _, other := range s.byWorkload[r.workloadID()] {
		peers[s.nodeOf(other, m)]++
	}
	for i := range s.podsIn[r.Namespace] {
		other := s.byPod[&s.podsIn[r.Namespace][i]]
		if other == nil {
			continue
		}
		isSelected := slices.ContainsFunc(selectors, func(selector labels.Selector) bool { return selector.Matches(labels.Set(other.Labels)) })
		if isSelected {
			peers[s.nodeOf(other, m)]++
		}
	}
	return peers
}

// hasOtherPreferences reports whether the pod prefers more than a spread over zones and nodes, such as certain nodes or a spread over racks.
func (r *resident) hasOtherPreferences() bool {
	isOther := func(t corev1.PodAffinityTerm) bool {
		return t.TopologyKey != corev1.LabelTopologyZone && t.TopologyKey != corev1.LabelHostname
	}
	if slices.ContainsFunc(nodefit.PreferredSpreadsOf(r.Pod), isOther) {
		return true
	}
	a := r.Spec.Affinity
	if a == nil {
		return false
	}
	prefersNodes := a.NodeAffinity != nil && len(a.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0
	prefersPods := a.PodAffinity != nil && len(a.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0
	return prefersNodes || prefersPods
}
