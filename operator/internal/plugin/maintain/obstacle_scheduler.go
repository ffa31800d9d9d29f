package maintain

import (
	"cmp"
	"hash/crc32"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/turn"
)

// scheduler finds other nodes for the pods of closed ones, by the filters of kube-scheduler. checkFields names the pods
// that depend on more.
type scheduler struct {
	fit *nodefit.Cluster
	// nodes and residents are sorted by name.
	nodes       []*corev1.Node
	residents   []*resident
	byName      map[string]*corev1.Node
	on          map[string][]*resident
	allocatable map[string]nodefit.Resources
	byWorkload  map[string][]*resident
	// unscheduled are the pods without a node. ended has the pods that have ended, by node.
	unscheduled    []*resident
	ended          map[string][]*resident
	byPod          map[*corev1.Pod]*resident
	lowestPriority int32
	// deletedPVCs has the PVCs that only their pods still keep, as NAMESPACE/NAME.
	deletedPVCs map[string]bool
	// driversOn has the CSI drivers of each node.
	driversOn map[string][]string
	// nodeList has the same nodes, as they were read.
	nodeList []corev1.Node
	// free caches, by node and priority, what is left for a pod that can preempt all below that priority.
	free map[string]map[int32]nodefit.Resources
}

func newScheduler(state *clusterState, members []turn.Member) *scheduler {
	s := &scheduler{
		byName: map[string]*corev1.Node{}, on: map[string][]*resident{}, byWorkload: map[string][]*resident{},
		nodeList: state.Nodes, allocatable: map[string]nodefit.Resources{}, free: map[string]map[int32]nodefit.Resources{},
		ended: map[string][]*resident{}, byPod: map[*corev1.Pod]*resident{}, lowestPriority: math.MaxInt32,
	}
	index := newObjectIndex(state)
	s.deletedPVCs = index.deletedPVCs
	s.driversOn = index.driversOn
	for i := range state.Nodes {
		s.nodes = append(s.nodes, &state.Nodes[i])
		s.byName[state.Nodes[i].Name] = &state.Nodes[i]
		s.allocatable[state.Nodes[i].Name] = nodefit.ResourcesOf(state.Nodes[i].Status.Allocatable)
		maps.Copy(s.allocatable[state.Nodes[i].Name], index.attachLimitsOf(state.Nodes[i].Name))
	}
	slices.SortFunc(s.nodes, func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) })
	memberOf := map[*corev1.Pod]*turn.Member{}
	for i := range members {
		if !workload.FactsOf(members[i].Set).Guard.Unheld {
			memberOf[members[i].Pod] = &members[i]
		}
	}
	for i := range state.Pods {
		pod := &state.Pods[i]
		s.addPod(pod, newResident(pod, memberOf[pod], state, index))
	}
	slices.SortFunc(s.residents, compareNames)
	var pods []*corev1.Pod
	for _, r := range slices.Concat(s.residents, s.unscheduled) {
		pods = append(pods, r.Pod)
	}
	s.fit = nodefit.NewCluster(s.nodes, pods)
	for _, r := range s.residents {
		s.on[r.node] = append(s.on[r.node], r)
		s.byWorkload[r.workloadID()] = append(s.byWorkload[r.workloadID()], r)
		s.lowestPriority = min(s.lowestPriority, ptr.Deref(r.Spec.Priority, 0))
	}
	return s
}

func (s *scheduler) addPod(pod *corev1.Pod, r *resident) {
	switch {
	case podstate.Terminal(r.Pod):
		s.ended[r.node] = append(s.ended[r.node], r)
		return
	case r.node == "":
		s.unscheduled = append(s.unscheduled, r)
	case s.byName[r.node] != nil:
		r.unlisted = nodefit.Unlisted(pod, s.byName[r.node])
		r.requests = r.requests.Without(r.unlisted)
		s.residents = append(s.residents, r)
	}
	s.byPod[pod] = r
	s.byPod[r.Pod] = r // it may be a copy
}

// podNamed returns the pod if it is on the node, and otherwise nothing.
func (s *scheduler) podNamed(node, namespace, name string) []*resident {
	return slices.DeleteFunc(slices.Clone(s.on[node]), func(r *resident) bool { return r.Namespace != namespace || r.Name != name })
}

// moves is where the pods of some closed nodes would go.
type moves struct {
	closed []string
	// to has the new node of each pod that has left so far. That of a stranded pod is nil.
	to       map[*resident]*corev1.Node
	stranded []*resident
	// requested is the sum of the pods that have arrived, by node.
	requested map[string]nodefit.Resources
}

func newMoves(closed ...string) *moves {
	return &moves{closed: closed, to: map[*resident]*corev1.Node{}, requested: map[string]nodefit.Resources{}}
}

func (m *moves) clone() *moves {
	c := &moves{closed: m.closed, to: maps.Clone(m.to), stranded: slices.Clone(m.stranded), requested: map[string]nodefit.Resources{}}
	for node, requested := range m.requested {
		c.requested[node] = maps.Clone(requested)
	}
	return c
}

func (m *moves) requestedOn(n *corev1.Node) nodefit.Resources {
	if m.requested[n.Name] == nil {
		m.requested[n.Name] = nodefit.Resources{}
	}
	return m.requested[n.Name]
}

// simulateDrain returns where the pods of the closed nodes would go among the other open nodes.
func (s *scheduler) simulateDrain(closed []string, open func(*corev1.Node) bool) *moves {
	return s.movePods(newMoves(closed...), s.inLeavingOrder(closed), open)
}

// extendDrain returns the moves of the closed nodes, from those of all but the last one, which may be nil. Moving only the last node's pods
// keeps a large wave cheap. That is right only while there is room, since otherwise it matters which pods move first.
func (s *scheduler) extendDrain(before *moves, closed []string) *moves {
	last := closed[len(closed)-1]
	if before == nil || before.lacksRoom() {
		return s.simulateDrain(closed, nodefit.IsOpen)
	}
	m := before.clone()
	m.closed = closed
	var arrived []*resident
	for r, n := range m.to {
		if n != nil && n.Name == last {
			arrived = append(arrived, r)
		}
	}
	slices.SortFunc(arrived, compareNames)
	s.movePods(m, append(arrived, s.inLeavingOrder([]string{last})...), nodefit.IsOpen)
	if m.lacksRoom() {
		return s.simulateDrain(closed, nodefit.IsOpen)
	}
	return m
}

// lacksRoom reports whether a pod is stranded that could run on a node that is not closed.
func (m *moves) lacksRoom() bool {
	isOther := func(n *corev1.Node) bool { return !slices.Contains(m.closed, n.Name) }
	return slices.ContainsFunc(m.stranded, func(r *resident) bool { return !r.pinned && slices.ContainsFunc(r.eligible, isOther) })
}

// movePods adds the moves of the pods to m, and returns m.
func (s *scheduler) movePods(m *moves, leaving []*resident, open func(*corev1.Node) bool) *moves {
	isTarget := func(n *corev1.Node) bool { return !slices.Contains(m.closed, n.Name) && open(n) }
	for _, r := range leaving {
		m.to[r] = nil
	}
	for _, r := range leaving {
		n := s.bestNode(r, isTarget, m)
		if n == nil {
			m.stranded = append(m.stranded, r)
			continue
		}
		m.to[r] = n
		m.requestedOn(n).Add(r.requests)
	}
	return m
}

// inLeavingOrder returns the pods that leave the nodes. Assent's come first, since the drain starts after them. Workloads move side by side, a
// pod at a time.
func (s *scheduler) inLeavingOrder(closed []string) []*resident {
	var guarded, others []*resident
	place := map[*resident]int{}
	seen := map[string]int{}
	for _, name := range closed {
		for _, r := range s.on[name] {
			if !r.successorNeedsNode {
				continue
			}
			place[r] = seen[r.workloadID()]
			seen[r.workloadID()]++
			if r.member != nil {
				guarded = append(guarded, r)
			} else {
				others = append(others, r)
			}
		}
	}
	byPlace := func(a, b *resident) int { return cmp.Compare(place[a], place[b]) }
	slices.SortStableFunc(guarded, byPlace)
	slices.SortStableFunc(others, byPlace)
	return append(guarded, others...)
}

// applyMoves moves the pods for later simulations. A stranded pod returns to its node.
func (s *scheduler) applyMoves(m *moves) {
	for r, n := range m.to {
		if n == nil {
			continue
		}
		delete(s.free, r.node)
		delete(s.free, n.Name)
		s.on[r.node] = slices.DeleteFunc(slices.Clone(s.on[r.node]), func(other *resident) bool { return other == r })
		r.node = n.Name
		r.occupies = r.requests
		s.on[n.Name] = slices.SortedFunc(slices.Values(append(slices.Clone(s.on[n.Name]), r)), compareNames)
	}
}

// computePinned fills in the pod's field pinned, once.
func (s *scheduler) computePinned(r *resident) {
	if !r.hasPinned {
		r.hasPinned = true
		r.pinned = r.node != "" && s.waitsForNode(r)
	}
}

// computeConstraints fills in, once, the pod's fields that do not depend on where other pods are.
func (s *scheduler) computeConstraints(r *resident) {
	if r.neighbors == nil {
		r.eligible = s.fit.NodesTaking(r.Pod, r.keptVolumes()...)
		r.neighbors = s.fit.NeighborsOf(r.Pod)
	}
}

// placementRules returns the rule that the places of other pods make for r, after the moves so far.
func (s *scheduler) placementRules(r *resident, m *moves) nodefit.Rule {
	s.computeConstraints(r)
	nodeOf := func(pod *corev1.Pod) *corev1.Node { return s.nodeOf(s.byPod[pod], m) }
	isOpen := func(n *corev1.Node) bool { return !slices.Contains(m.closed, n.Name) && isOpenOrReturns(n) }
	return r.neighbors.Rule(nodeOf, isOpen)
}

// isEligibleFor reports whether the selectors, tolerations and volumes of the pod's successor allow the node.
func (r *resident) isEligibleFor(n *corev1.Node) bool {
	return nodefit.Takes(n, r.Pod, r.keptVolumes()...)
}

// nodeOf returns where the pod is after the moves so far, or nil.
func (s *scheduler) nodeOf(r *resident, m *moves) *corev1.Node {
	n, left := m.to[r]
	if left {
		return n
	}
	return s.byName[r.node]
}

// maxCompared is how many fitting nodes bestNode compares. kube-scheduler too scores only a part of a large cluster.
const maxCompared = 16

// scanOrder returns the position in eligible at which bestNode begins, and its step. The position differs between pods, so that they spread over all nodes.
// Nodes that are drained one after another are equally full, so a scan of neighbors would take long to find room. A step by the golden ratio
// stays far from all earlier ones, and visits each node once if it has no factor in common with their number.
func (r *resident) scanOrder() (first, step int) {
	count := len(r.eligible)
	if count <= maxCompared {
		return 0, 1
	}
	step = int(float64(count) / math.Phi)
	for greatestCommonDivisor(step, count) > 1 {
		step++
	}
	return int(crc32.ChecksumIEEE([]byte(nameOf(r))) % uint32(count)), step
}

func greatestCommonDivisor(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// bestNode returns the node that the pod would go to. If there is none, it returns nil and sets whyNoNode. Like kube-scheduler by default, it
// prefers a node with few pods of the same workload, and then one with much room. It preempts only if no node has room.
func (s *scheduler) bestNode(r *resident, isTarget func(*corev1.Node) bool, m *moves) *corev1.Node {
	r.whyNoNode = nodefit.Refusals{}.String()
	s.computePinned(r)
	if r.pinned {
		return nil
	}
	s.computeConstraints(r)
	first, step := r.scanOrder()
	candidates := r.eligibleNodes(first, step, isTarget)
	priority := int32(math.MinInt32)
	fitting := s.filterNodes(r, candidates, priority, m, maxCompared)
	if len(fitting) == 0 && r.preemptsBelow() > s.lowestPriority {
		priority = r.preemptsBelow()
		fitting = s.filterNodes(r, candidates, priority, m, maxCompared)
	}
	if len(fitting) == 0 {
		return nil
	}
	siblings := map[*corev1.Node]int{}
	for _, other := range s.byWorkload[r.workloadID()] {
		siblings[s.nodeOf(other, m)]++
	}
	return slices.MaxFunc(fitting, func(a, b *corev1.Node) int {
		roomOfA, _ := s.roomAfter(r, a, priority, m)
		roomOfB, _ := s.roomAfter(r, b, priority, m)
		return cmp.Or(cmp.Compare(siblings[b], siblings[a]), cmp.Compare(roomOfA, roomOfB))
	})
}

// eligibleNodes yields those of the pod's eligible nodes that are targets, from a position on and in steps.
func (r *resident) eligibleNodes(first, step int, isTarget func(*corev1.Node) bool) iter.Seq[*corev1.Node] {
	return func(yield func(*corev1.Node) bool) {
		for i := range r.eligible {
			n := r.eligible[(first+i*step)%len(r.eligible)]
			if isTarget(n) && !yield(n) {
				return
			}
		}
	}
}

// filterNodes returns at most limit candidates that take the pod after the moves so far. If there is none, it sets whyNoNode.
// Pods below the priority take no room.
func (s *scheduler) filterNodes(r *resident, candidates iter.Seq[*corev1.Node], priority int32, m *moves, limit int) []*corev1.Node {
	lacks := func(n *corev1.Node) corev1.ResourceName {
		_, short := s.roomAfter(r, n, priority, m)
		return short
	}
	fitting, why := nodefit.Filter(candidates, s.placementRules(r, m), lacks, limit)
	if len(fitting) == 0 {
		r.whyNoNode = why.String()
	}
	return fitting
}

// takesPod is filterNodes for one node, without preemption.
func (s *scheduler) takesPod(n *corev1.Node, r *resident, m *moves) bool {
	return len(s.filterNodes(r, slices.Values([]*corev1.Node{n}), math.MinInt32, m, 1)) > 0
}

// roomAfter returns the least share of a resource that the pod would leave free on the node, or a resource that is short.
// Pods below the priority do not count.
func (s *scheduler) roomAfter(r *resident, n *corev1.Node, priority int32, m *moves) (share float64, short corev1.ResourceName) {
	return nodefit.Room{Size: s.allocatable[n.Name], Free: s.freeFor(priority, n), Planned: m.requested[n.Name]}.After(r.requests)
}

// freeFor returns the node's resources that a pod of that priority could use. It counts those of pods that it would preempt as free, such as
// placeholders that keep spare room.
func (s *scheduler) freeFor(priority int32, n *corev1.Node) nodefit.Resources {
	if known := s.free[n.Name][priority]; known != nil {
		return known
	}
	free := nodefit.Resources{}
	free.Add(s.allocatable[n.Name])
	for _, other := range s.on[n.Name] {
		if other.DeletionTimestamp != nil || ptr.Deref(other.Spec.Priority, 0) < priority {
			continue
		}
		free.Subtract(other.occupies)
	}
	if s.free[n.Name] == nil {
		s.free[n.Name] = map[int32]nodefit.Resources{}
	}
	s.free[n.Name][priority] = free
	return free
}
