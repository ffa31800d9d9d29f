package maintain

import (
	"cmp"
	"iter"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// downCause is why a removed pod has no Ready successor.
type downCause int

const (
	hasNoNode downCause = iota
	isPinned
	awaitsAutoscaler
	nodesAreUnknown
	volumesAreUnknown
	hasNoSuccessor
	awaitsLowerOrdinal
	staysUnready
	awaitsVolume
	jobHasFailed
)

// unseenNode stands for a node that the survey does not have: a new one, or one that the user may not read.
var unseenNode = &corev1.Node{}

// schedulePod finds a node for a waiting pod's successor, and starts it there. It reports whether there was one.
func (t *rehearsal) schedulePod(r *resident) bool {
	if !slices.Contains(t.waiting, r) {
		return false
	}
	n, cause := t.findNode(r)
	if n == nil {
		t.whyDown[r] = cause
		return false
	}
	t.waiting = slices.DeleteFunc(t.waiting, func(other *resident) bool { return other == r })
	t.setPlace(r, n)
	cause, mayFail := t.doubtAbout(r)
	if mayFail && !t.isLucky("starts", r) {
		t.whyDown[r] = cause
		return true
	}
	delete(t.whyDown, r)
	t.setHealth(r, true)
	return true
}

// doubtAbout returns why the pod's successor may not become Ready, although it has a node.
func (t *rehearsal) doubtAbout(r *resident) (cause downCause, mayFail bool) {
	switch {
	case !t.isUpAtFirst(r.Pod) && r.node != "":
		return staysUnready, true
	case r.isControlledBy("Job"):
		return jobHasFailed, true // an eviction counts against its backoffLimit
	case slices.ContainsFunc(t.stayingPods(), r.sharesSingleNodeVolume):
		return awaitsVolume, true
	}
	return 0, false
}

// findNode returns the node of the pod's successor, or else why there is none. It preempts pods if that is what it takes.
func (t *rehearsal) findNode(r *resident) (*corev1.Node, downCause) {
	t.computePinned(r)
	switch {
	case r.member != nil && r.pinned:
		return nil, isPinned
	case r.member == nil && t.awaitsLowerOrdinal(r):
		return nil, awaitsLowerOrdinal
	case r.hasNodeInTemplate():
		return t.byName[r.node], 0
	case t.nodesUnknown && t.isLucky("room", r):
		return unseenNode, 0
	case t.nodesUnknown:
		return nil, nodesAreUnknown
	case r.volumesUnknown && !t.isLucky("volumes", r):
		return nil, volumesAreUnknown
	}
	if fitting := t.fittingNodes(r); len(fitting) > 0 {
		return t.chooseNode(r, fitting), 0
	}
	if n := t.preemptFor(r); n != nil {
		return n, 0
	}
	switch {
	case r.pinned:
		return nil, isPinned
	case !t.getsNewNodes(t.node):
		return nil, hasNoNode
	case t.isLucky("autoscaler", r):
		return unseenNode, 0
	}
	return nil, awaitsAutoscaler
}

// awaitsLowerOrdinal reports whether the pod's StatefulSet has the podManagementPolicy OrderedReady, and an earlier pod is not Ready.
func (t *rehearsal) awaitsLowerOrdinal(r *resident) bool {
	if !r.isControlledBy("StatefulSet") || !t.removed[r] || r.createsInParallel() {
		return false
	}
	return slices.ContainsFunc(slices.Concat(t.byWorkload[r.workloadID()], t.unscheduled), func(other *resident) bool {
		return other.Namespace == r.Namespace && other.workloadID() == r.workloadID() && other.ordinalInName() < r.ordinalInName() && !t.isHealthy(other)
	})
}

// setPlace moves the pod to a node, or to none, and keeps the nodes' requests up to date.
func (t *rehearsal) setPlace(r *resident, n *corev1.Node) {
	if from := t.nodeOf(r, t.moves); from != nil {
		freed := r.occupies
		if t.to[r] != nil {
			freed = r.requests
		}
		t.requestedOn(from).Subtract(freed)
	}
	t.to[r] = n
	if n != nil {
		t.requestedOn(n).Add(r.requests)
	}
}

// candidateNodes yields the nodes that the pod's own spec allows, from a drawn one on. A pod that tolerates a cordon may get a cordoned one.
func (t *rehearsal) candidateNodes(r *resident) iter.Seq[*corev1.Node] {
	t.computeConstraints(r)
	first := int(t.drawFor("first node", nameOf(r)) % uint64(max(1, len(r.eligible))))
	return r.eligibleNodes(first, 1, func(n *corev1.Node) bool { return t.takesPods(n.Name) || r.ignoresCordonOf(n) })
}

// maxScored is how many fitting nodes are compared. kube-scheduler too scores only a part of a large cluster.
const maxScored = 6

// fittingNodes returns some nodes that pass the scheduler's filters now. If there is none, it sets the pod's whyNoNode.
func (t *rehearsal) fittingNodes(r *resident) []*corev1.Node {
	return t.filterNodes(r, t.candidateNodes(r), math.MinInt32, t.moves, maxScored)
}

func (t *rehearsal) roomLeft(r *resident, n *corev1.Node) (share float64, short corev1.ResourceName) {
	return t.roomAfter(r, n, math.MinInt32, t.moves)
}

// chooseNode scores the nodes in one of three ways, since a cluster's scheduler may be set to spread pods, or to pack them.
func (t *rehearsal) chooseNode(r *resident, fitting []*corev1.Node) *corev1.Node {
	byRoom := func(a, b *corev1.Node) int {
		roomOfA, _ := t.roomLeft(r, a)
		roomOfB, _ := t.roomLeft(r, b)
		return cmp.Compare(roomOfA, roomOfB)
	}
	switch t.drawFor("scoring") % 4 {
	case 0:
		return slices.MaxFunc(fitting, byRoom)
	case 1:
		return slices.MinFunc(fitting, byRoom)
	}
	return fitting[t.drawFor("node", nameOf(r))%uint64(len(fitting))]
}

// preemptFor removes pods of a lower priority from one node, so that the pod fits there. It returns that node, or nil.
// As in Kubernetes' page "Pod Priority and Preemption", it spares as many as it can, and first those with a PDB.
func (t *rehearsal) preemptFor(r *resident) *corev1.Node {
	if r.preemptsBelow() <= t.lowestPriority {
		return nil
	}
	for n := range t.candidateNodes(r) {
		lower := t.podsBelow(r.preemptsBelow(), n)
		if len(lower) == 0 {
			continue
		}
		for _, victim := range lower {
			t.setPlace(victim, nil)
		}
		helps := t.takesPod(n, r, t.moves)
		for _, victim := range lower {
			t.setPlace(victim, n)
			if helps && !t.takesPod(n, r, t.moves) {
				t.removePod(victim)
			}
		}
		if helps {
			return n
		}
	}
	return nil
}

// podsBelow returns the pods on the node that have a lower priority, in the order in which the scheduler spares them.
func (t *rehearsal) podsBelow(priority int32, n *corev1.Node) []*resident {
	pods := slices.Clone(t.on[n.Name])
	for r := range t.to {
		if r.node != n.Name {
			pods = append(pods, r)
		}
	}
	pods = slices.DeleteFunc(pods, func(r *resident) bool {
		return t.nodeOf(r, t.moves) != n || r.DeletionTimestamp != nil || ptr.Deref(r.Spec.Priority, 0) >= priority
	})
	pods = t.inDrawnOrder(pods, "spare")
	isProtected := map[*resident]int{}
	for _, r := range pods {
		if t.isRefused(r) {
			isProtected[r] = 1
		}
	}
	slices.SortStableFunc(pods, func(a, b *resident) int {
		return cmp.Or(cmp.Compare(isProtected[b], isProtected[a]), cmp.Compare(ptr.Deref(b.Spec.Priority, 0), ptr.Deref(a.Spec.Priority, 0)))
	})
	return pods
}
