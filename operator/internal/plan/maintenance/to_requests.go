package maintenance

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/spodstate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// evictionTTL is how long a recorded eviction stays in effect after its last attempt, unless the node is being emptied.
const evictionTTL = 2 * time.Minute

// Block is what one reconcile has read about a block of indices. The planner does not change it.
type Block struct {
	Index *v1alpha1.PodIndex
	// Set owns the block. It is nil if the cache lacks it.
	Set *v1alpha1.LiStatefulSet
	// StatefulPods of the block's indices.
	StatefulPods []v1alpha1.StatefulPod
	// Pods by name: at least those of the indices that Concerned returns.
	Pods map[string]*corev1.Pod
	// Nodes by name: nil for one that does not exist, no entry for one that may not be read.
	Nodes map[string]*corev1.Node
	// Revisions by name: at least those of the concerned StatefulPods that have no Pod.
	Revisions map[string]*v1alpha1.Revision
	Drainers  draining.Drainers
	Now       time.Time
}

// Requests is the result of ToRequests.
type Requests struct {
	// List is the block's whole list, by index. Changed says whether it differs from what is written.
	List    []v1alpha1.MaintenanceWish
	Changed bool
	// Lost are the StatefulPods whose node newly counts as lost, or does so with another Pod. Live reads must confirm that.
	Lost []string
	// ExpiredEvictions are the StatefulPods whose recorded eviction can be removed.
	ExpiredEvictions []string
	// RequeueAt is when the next recorded eviction expires; zero for never.
	RequeueAt time.Time
}

// Concerned returns the indices whose Pods must be read: their node is marked, lost or has a drainer's signal that acts like a mark, or they
// have an eviction or a maintenance request. For all others the StatefulPod is enough.
func (b *Block) Concerned() map[int32]bool {
	concerned := map[int32]bool{}
	for i := range b.Index.Spec.Maintenance {
		concerned[b.Index.Spec.Maintenance[i].Index] = true
	}
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		_, evicted := s.Annotations[v1alpha1.AnnotationEvictionWish]
		n, known := b.Nodes[s.Status.Node]
		isOnKnownNode := known && s.Status.Node != ""
		mustLeaveNode := isOnKnownNode && (n == nil || nodestate.MarkOf(n) != nil || nodestate.Lost(n) || b.Drainers.AskToLeave(n))
		if evicted || mustLeaveNode {
			concerned[s.Spec.Index] = true
		}
	}
	return concerned
}

// ToRequests returns the block's maintenance requests: for each index at most one, the strongest.
func ToRequests(b Block) Requests {
	p := planner{Block: b, stored: map[int32]*v1alpha1.MaintenanceWish{}}
	for i := range b.Index.Spec.Maintenance {
		p.stored[b.Index.Spec.Maintenance[i].Index] = &b.Index.Spec.Maintenance[i]
	}
	best := map[int32]candidate{}
	concerned := b.Concerned()
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		if !concerned[s.Spec.Index] {
			continue
		}
		c, ok := p.candidateOf(s)
		if !ok {
			continue
		}
		if old, taken := best[s.Spec.Index]; !taken || c.winsOver(old) {
			best[s.Spec.Index] = c
		}
	}
	requests := p.out
	for index, c := range best {
		requests.List = append(requests.List, c.request)
		old := p.stored[index]
		alreadyLost := old != nil && old.NodeGone && old.Node == c.request.Node && old.PodUID == c.request.PodUID
		if c.request.NodeGone && !alreadyLost {
			requests.Lost = append(requests.Lost, c.statefulPod)
		}
	}
	slices.SortFunc(requests.List, func(x, y v1alpha1.MaintenanceWish) int { return cmp.Compare(x.Index, y.Index) })
	slices.Sort(requests.Lost)
	slices.Sort(requests.ExpiredEvictions)
	requests.Changed = !equality.Semantic.DeepEqual(requests.List, b.Index.Spec.Maintenance)
	return requests
}

// planner derives one block's maintenance requests.
type planner struct {
	Block
	// stored are the PodIndex's current maintenance requests, by index.
	stored map[int32]*v1alpha1.MaintenanceWish
	// out collects the expired evictions, and when the next one expires.
	out Requests
}

// candidate is the maintenance request for one StatefulPod. During a swap, an index has two StatefulPods.
type candidate struct {
	request     v1alpha1.MaintenanceWish
	statefulPod string
	incarnation int32
}

// winsOver reports whether c wins over another candidate of the same index. At equal strength the older StatefulPod wins, so
// that a running swap goes on. On lost nodes the newer one wins: it can never take over, and has to go.
func (c candidate) winsOver(o candidate) bool {
	if r := cmp.Compare(requestStrength(c.request), requestStrength(o.request)); r != 0 {
		return r > 0
	}
	if c.request.NodeGone {
		return c.incarnation > o.incarnation
	}
	return c.incarnation < o.incarnation
}

// requestStrength ranks requests: a lost node is the strongest, then a permanent move, then a temporary maintenance, then an eviction.
func requestStrength(request v1alpha1.MaintenanceWish) int {
	switch {
	case request.NodeGone:
		return 3
	case request.Mode == nodestate.Permanent:
		return 2
	case request.Cause == v1alpha1.CauseMaintenance:
		return 1
	}
	return 0
}

// presence is where a StatefulPod is, seen from the node that it is or was on.
type presence int

const (
	// presenceAway means that the pod is on another node, or will be.
	presenceAway presence = iota
	// presenceHere means that its Pod is on the node.
	presenceHere
	// presenceStopped means that its Pod was removed from the node, and the StatefulPod is stopped until the node returns.
	presenceStopped
	// presenceBetween means that it has no Pod for the moment, or an unscheduled one, and may come back to the node.
	presenceBetween
)

// locateStatefulPod returns the node that the StatefulPod is or was on, and its presence there.
func locateStatefulPod(s *v1alpha1.StatefulPod, pod *corev1.Pod) (string, presence) {
	node := s.Status.Node
	if pod != nil && pod.Spec.NodeName != "" {
		node = pod.Spec.NodeName
		if pod.DeletionTimestamp != nil && s.Spec.State == v1alpha1.Stopped {
			return node, presenceStopped
		}
		return node, presenceHere
	}
	switch {
	case node == "":
		return "", presenceAway
	case slices.Contains(s.Spec.AvoidNodes, node), s.Spec.Node != "" && s.Spec.Node != node:
		return node, presenceAway
	case pod != nil && !s.Status.NodeBound:
		return node, presenceAway // it is unscheduled, and may land on any node
	case pod == nil && s.Spec.State == v1alpha1.Stopped:
		return node, presenceStopped
	}
	return node, presenceBetween
}

// candidateOf returns the maintenance request for a StatefulPod, if it needs one. The node's own request wins over an eviction.
func (p *planner) candidateOf(s *v1alpha1.StatefulPod) (candidate, bool) {
	pod := p.Pods[s.Name]
	if !spodstate.Owned(s, pod) {
		pod = nil
	}
	node, podPresence := locateStatefulPod(s, pod)
	fromEviction := p.requestFromEviction(s, pod, node) // before any return, since it also collects the expired records
	if podPresence == presenceAway {
		return candidate{}, false
	}
	request, ok := p.requestFromNode(s, node, podPresence)
	if !ok {
		if fromEviction.Node == "" {
			return candidate{}, false
		}
		request = fromEviction
	}
	request.Index = s.Spec.Index
	request.Node = node
	request.Emptied = p.isBeingEmptied(s, node)
	if p.swapsForDrainer(s, &request) || p.swapsOnlyPod(s, &request) {
		request.Mode = nodestate.Permanent
	}
	if request.PodUID == "" {
		request.PodUID = p.podUIDOnNode(s, pod, node)
	}
	return candidate{request: request, statefulPod: s.Name, incarnation: s.Spec.Incarnation}, true
}

// swapsForDrainer reports whether the node is about to go for good, with data of a pod that can be swapped.
func (p *planner) swapsForDrainer(s *v1alpha1.StatefulPod, request *v1alpha1.MaintenanceWish) bool {
	n := p.Nodes[request.Node]
	if n == nil || !storage.MayLoseData(s) || !draining.IsSwappedForGood(p.Set, s) {
		return false
	}
	if request.Cause == v1alpha1.CauseEviction && !request.Emptied {
		return false // the pod comes straight back
	}
	return p.Drainers.GoesForGood(n, draining.Evictors(s, n.Name)...)
}

// swapsOnlyPod reports whether a second pod takes over before the set's only pod leaves its node. A pod that is down has nothing to
// hand over, and just moves or waits. But a swap that has begun outlasts a failed probe.
func (p *planner) swapsOnlyPod(s *v1alpha1.StatefulPod, request *v1alpha1.MaintenanceWish) bool {
	if !request.Emptied || !workload.OfPod(s).Creates() || !draining.Surges(p.Set) {
		return false
	}
	isReplacement := func(other v1alpha1.StatefulPod) bool {
		return other.Spec.Index == s.Spec.Index && other.Spec.Incarnation > s.Spec.Incarnation
	}
	return s.Status.Available || slices.ContainsFunc(p.StatefulPods, isReplacement)
}

// isBeingEmptied reports whether the node is being emptied of pods like the StatefulPod's, which then cannot come back there.
func (p *planner) isBeingEmptied(s *v1alpha1.StatefulPod, node string) bool {
	n := p.Nodes[node]
	return n != nil && nodestate.IsBeingEmptied(n, p.tolerationsOf(s))
}

// tolerationsOf returns the tolerations of the StatefulPod's Pod. Without a Pod, they come from its Revision.
func (p *planner) tolerationsOf(s *v1alpha1.StatefulPod) []corev1.Toleration {
	pod := p.Pods[s.Name]
	revision := p.Revisions[s.Spec.Revision]
	if pod == nil && revision != nil {
		rendered, _, err := statefulpod.ToPod(s, revision)
		if err == nil {
			pod = rendered
		}
	}
	if pod == nil {
		return nil
	}
	return pod.Spec.Tolerations
}

// podUIDOnNode returns the UID of the Pod that the request is about: the Pod on the node, or else the last one there.
func (p *planner) podUIDOnNode(s *v1alpha1.StatefulPod, pod *corev1.Pod, node string) string {
	if pod != nil && pod.Spec.NodeName == node {
		return string(pod.UID)
	}
	if old := p.stored[s.Spec.Index]; old != nil && old.Node == node && old.PodUID != "" {
		return old.PodUID
	}
	return s.Status.PodUID
}

// requestFromNode returns the request that follows from the node's state: its mark, its loss, or a drainer's signal. Without those, an
// earlier request stays while a stopped pod waits for the node. The result is false if there is no request.
func (p *planner) requestFromNode(s *v1alpha1.StatefulPod, node string, podPresence presence) (v1alpha1.MaintenanceWish, bool) {
	n, known := p.Nodes[node]
	if !known || draining.Ownerless(p.Pods[s.Name]) {
		return v1alpha1.MaintenanceWish{}, false
	}
	var mark *nodestate.Mark
	request := v1alpha1.MaintenanceWish{Mode: nodestate.Permanent, Cause: v1alpha1.CauseMaintenance}
	if n != nil {
		mark = nodestate.MarkOf(n)
	}
	if mark != nil {
		request.RequestID, request.Deadline = mark.RequestID, mark.Deadline
	}
	drainerMarksNode := !nodestate.Lost(n) && p.Drainers.AskToLeave(n)
	switch {
	case !workload.OfPod(s).Creates():
		// A guarded pod cannot be swapped, and Kubernetes itself removes it from a lost node.
		request.Mode = nodestate.Temporary
		if nodestate.Lost(n) {
			return request, false
		}
		tolerations := p.tolerationsOf(s)
		leavesForDrainer := drainerMarksNode && nodestate.RepelsNewPod(n, tolerations)
		leaves := leavesForDrainer || draining.MarkStops(n, s, tolerations)
		return request, leaves && !p.returnsAtOnce(s, node)
	case nodestate.Lost(n):
		request.Cause = v1alpha1.CauseNodeLost
		request.NodeGone = true
		return request, true
	case mark != nil && mark.Mode == nodestate.Permanent && draining.IsSwappedForGood(p.Set, s):
		return request, true
	case mark != nil && mark.Mode != "", drainerMarksNode:
		request.Mode = nodestate.Temporary
		return request, true
	}
	old := p.stored[s.Spec.Index]
	if old == nil || old.Node != node || old.Cause != v1alpha1.CauseMaintenance {
		return v1alpha1.MaintenanceWish{}, false
	}
	// A mark that cannot be read changes nothing. Without a mark, a stopped pod waits until its node is Ready and open.
	waitsForNode := old.Mode == nodestate.Temporary && podPresence == presenceStopped && (!nodestate.Ready(n) || p.isBeingEmptied(s, node))
	markIsInvalid := mark != nil // a valid mark has returned above
	request = *old
	request.NodeGone = false // a node's loss has to be proven in each reconcile
	return request, markIsInvalid || waitsForNode
}

// returnsAtOnce reports whether a guarded pod's template names the node. Such a Pod bypasses the scheduler, so no cordon keeps it away,
// and each deletion would lead to the next. A pod with data on the node is still asked to leave, so that its hold names that data.
func (p *planner) returnsAtOnce(s *v1alpha1.StatefulPod, node string) bool {
	return p.Set != nil && !storage.MayLoseData(s) && storage.TemplatePod(p.Set).Spec.NodeName == node
}

// requestFromEviction returns the request that follows from a recorded eviction, or the zero value if there is none in effect. It adds an
// expired or unreadable record to p.out.ExpiredEvictions, and requeues for a record that is still to expire.
func (p *planner) requestFromEviction(s *v1alpha1.StatefulPod, pod *corev1.Pod, node string) v1alpha1.MaintenanceWish {
	e, err := draining.EvictionOf(s)
	switch {
	case err != nil:
		// The record is unreadable, and is removed below.
	case e == nil:
		return v1alpha1.MaintenanceWish{}
	case e.Lapsed:
		if ends := e.LastSeen.Add(evictionTTL); p.Now.Before(ends) {
			p.requeueNoLaterThan(ends)
			return v1alpha1.MaintenanceWish{}
		}
	case e.Node != "" && e.Node == node && !p.evictionIsOver(e, s, pod):
		return v1alpha1.MaintenanceWish{Mode: nodestate.Temporary, Cause: v1alpha1.CauseEviction, Node: e.Node, PodUID: e.PodUID}
	case e.Node != "" && p.hasSuccessor(e, s, pod) && p.Now.Before(e.LastSeen.Add(successorWindow)):
		// Keep the record while the caller could mistake the successor for the evicted Pod.
		p.requeueNoLaterThan(e.LastSeen.Add(successorWindow))
		return v1alpha1.MaintenanceWish{}
	}
	p.out.ExpiredEvictions = append(p.out.ExpiredEvictions, s.Name)
	return v1alpha1.MaintenanceWish{}
}

// hasSuccessor reports whether another Pod has replaced the evicted one, or is about to. A Pod that was just removed from an open node comes
// straight back.
func (p *planner) hasSuccessor(e *draining.Eviction, s *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	if pod == nil {
		justLeftOpenNode := !e.Emptied && p.Now.Sub(e.LastSeen) < retryWindow
		return s.Spec.State != v1alpha1.Stopped || justLeftOpenNode
	}
	return string(pod.UID) != e.PodUID
}

func (p *planner) requeueNoLaterThan(at time.Time) {
	if p.out.RequeueAt.IsZero() || at.Before(p.out.RequeueAt) {
		p.out.RequeueAt = at
	}
}

// evictionIsOver reports whether an eviction has ended: its Node is deleted, the pod was removed and may return to the node, another Pod has
// replaced it, the drain was given up, or nobody retries anymore.
// If only time can end it, evictionIsOver requeues for that moment.
func (p *planner) evictionIsOver(e *draining.Eviction, s *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	n, known := p.Nodes[e.Node]
	if known && n == nil {
		return true
	}
	emptied := p.isBeingEmptied(s, e.Node)
	nodeAcceptsPod := !known || (nodestate.Ready(n) && !emptied)
	ends := e.LastSeen.Add(evictionTTL)
	switch {
	case pod != nil && string(pod.UID) != e.PodUID:
		return true // another Pod has replaced it
	case pod == nil && s.Spec.State != v1alpha1.Stopped:
		return true // it is gone, and is being recreated
	case pod == nil && nodeAcceptsPod:
		return true // it is stopped, and may return to the node
	case emptied:
		return false // the drain goes on, even without retries
	case known && e.Emptied && pod != nil:
		return true // the node was opened again before the pod was taken
	case !p.Now.Before(ends):
		return true // nobody retries anymore
	}
	p.requeueNoLaterThan(ends)
	return false
}
