package maintenance

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Block is one look at a block of indices. Nothing in it is changed.
type Block struct {
	Index *v1alpha1.PodIndex
	// StatefulPods of the block's indices.
	StatefulPods []v1alpha1.StatefulPod
	// Pods by name: at least those of the indices that Concerned names.
	Pods map[string]*corev1.Pod
	// Nodes by name: nil for one that does not exist, no entry for one that may not be read.
	Nodes map[string]*corev1.Node
	// Revisions by name: at least those of the concerned StatefulPods that have no Pod.
	Revisions map[string]*v1alpha1.Revision
	Drainers  Drainers
	Now       time.Time
}

// Requests is what should be written.
type Requests struct {
	// List is the block's whole list, by index. Changed says whether it differs from what is written.
	List    []v1alpha1.MaintenanceWish
	Changed bool
	// Lost are the StatefulPods whose node is taken for lost though it was not before, or with another Pod: only live
	// reads may say so.
	Lost []string
	// Over are StatefulPods whose recorded eviction has no meaning anymore.
	Over []string
	// LookAgain is when an eviction runs out; zero for never.
	LookAgain time.Time
}

// Concerned are the indices whose Pods must be read: their node is marked or lost, or they have an eviction or a
// maintenance request. For all others the StatefulPod is enough.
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
		mustLeaveNode := isOnKnownNode && (n == nil || MarkOf(n) != nil || Lost(n) || b.Drainers.AskToLeave(n))
		if evicted || mustLeaveNode {
			concerned[s.Spec.Index] = true
		}
	}
	return concerned
}

// ToRequests derives the block's maintenance requests: at most one an index, the strongest.
func ToRequests(b Block) Requests {
	p := planner{Block: b, before: map[int32]*v1alpha1.MaintenanceWish{}}
	for i := range b.Index.Spec.Maintenance {
		p.before[b.Index.Spec.Maintenance[i].Index] = &b.Index.Spec.Maintenance[i]
	}
	best, concerned := map[int32]candidate{}, b.Concerned()
	for i := range b.StatefulPods {
		s := &b.StatefulPods[i]
		if !concerned[s.Spec.Index] {
			continue
		}
		c, ok := p.candidateOf(s)
		if !ok {
			continue
		}
		if old, taken := best[s.Spec.Index]; !taken || c.before(old) {
			best[s.Spec.Index] = c
		}
	}
	w := p.out
	for index, c := range best {
		w.List = append(w.List, c.request)
		if old := p.before[index]; c.request.NodeGone && (old == nil || !old.NodeGone || old.Node != c.request.Node || old.PodUID != c.request.PodUID) {
			w.Lost = append(w.Lost, c.statefulPod)
		}
	}
	slices.SortFunc(w.List, func(x, y v1alpha1.MaintenanceWish) int { return cmp.Compare(x.Index, y.Index) })
	slices.Sort(w.Lost)
	slices.Sort(w.Over)
	w.Changed = !equality.Semantic.DeepEqual(w.List, b.Index.Spec.Maintenance)
	return w
}

// planner derives one block's maintenance requests.
type planner struct {
	Block
	// before are the maintenance requests that are written, by index.
	before map[int32]*v1alpha1.MaintenanceWish
	// out gets what is known of evictions.
	out Requests
}

// candidate is what one StatefulPod's node wants.
type candidate struct {
	request     v1alpha1.MaintenanceWish
	statefulPod string
	incarnation int32
}

// before says whether c wins over another candidate of the same index. At equal strength the older StatefulPod wins, so
// that a running swap goes on. On lost nodes the newer one wins: it can never take over, and has to go.
func (c candidate) before(o candidate) bool {
	if r := cmp.Compare(strength(c.request), strength(o.request)); r != 0 {
		return r > 0
	}
	if c.request.NodeGone {
		return c.incarnation > o.incarnation
	}
	return c.incarnation < o.incarnation
}

func strength(w v1alpha1.MaintenanceWish) int {
	switch {
	case w.NodeGone:
		return 3
	case w.Mode == Permanent:
		return 2
	case w.Cause == v1alpha1.CauseMaintenance:
		return 1
	}
	return 0
}

// presence is where a StatefulPod is, seen from the node that it is or was on.
type presence int

const (
	// away: it is elsewhere or will be.
	away presence = iota
	// here: its Pod is on the node.
	here
	// held: its Pod was taken from the node and it waits for it.
	held
	// between: it has no Pod for the moment, or one that waits for a place, and may come back to the node.
	between
)

// On says whether the StatefulPod is on the node, or was last and may come back there.
func On(s *v1alpha1.StatefulPod, node string) bool {
	return s.Status.Node == node && !slices.Contains(s.Spec.AvoidNodes, node)
}

// whereabouts gives the node that the StatefulPod is or was on and how it stands to it.
func whereabouts(s *v1alpha1.StatefulPod, pod *corev1.Pod) (string, presence) {
	node := s.Status.Node
	if pod != nil && pod.Spec.NodeName != "" {
		if node = pod.Spec.NodeName; pod.DeletionTimestamp != nil && s.Spec.State == v1alpha1.Stopped {
			return node, held
		}
		return node, here
	}
	switch {
	case node == "":
		return "", away
	case slices.Contains(s.Spec.AvoidNodes, node), s.Spec.Node != "" && s.Spec.Node != node:
		return node, away
	case pod != nil && !s.Status.NodeBound:
		return node, away // it waits for a place, which is not bound to be this one
	case pod == nil && s.Spec.State == v1alpha1.Stopped:
		return node, held
	}
	return node, between
}

func (p *planner) candidateOf(s *v1alpha1.StatefulPod) (candidate, bool) {
	pod := p.Pods[s.Name]
	if !statefulpod.Owned(s, pod) {
		pod = nil
	}
	node, at := whereabouts(s, pod)
	evicted := p.evicted(s, pod, node)
	if at == away {
		return candidate{}, false
	}
	request, ok := p.asked(s, node, at)
	if !ok {
		if request, ok = evicted, evicted.Node != ""; !ok {
			return candidate{}, false
		}
	}
	request.Index, request.Node, request.Emptied = s.Spec.Index, node, p.emptied(s, node)
	if p.swapsForDrainer(s, &request) {
		request.Mode = Permanent
	}
	if request.PodUID == "" {
		request.PodUID = p.uid(s, pod, node)
	}
	return candidate{request: request, statefulPod: s.Name, incarnation: s.Spec.Incarnation}, true
}

// swapsForDrainer reports whether the node is about to go for good, with the only volumes of a pod that can be swapped.
func (p *planner) swapsForDrainer(s *v1alpha1.StatefulPod, request *v1alpha1.MaintenanceWish) bool {
	n := p.Nodes[request.Node]
	if n == nil || !s.Status.NodeLocal || !workload.OfPod(s).Creates() {
		return false
	}
	if request.Cause == v1alpha1.CauseEviction && !request.Emptied {
		return false // the pod comes straight back
	}
	return p.Drainers.GoesForGood(n, Evictors(s, n.Name)...)
}

// emptied says whether somebody wants the StatefulPod's pod off the node, so that it cannot come back there.
func (p *planner) emptied(s *v1alpha1.StatefulPod, node string) bool {
	n := p.Nodes[node]
	return n != nil && Emptied(n, p.tolerations(s))
}

// tolerations are those of the StatefulPod's Pod. What a pod that was taken tolerates is in its Revision.
func (p *planner) tolerations(s *v1alpha1.StatefulPod) []corev1.Toleration {
	pod := p.Pods[s.Name]
	if r := p.Revisions[s.Spec.Revision]; pod == nil && r != nil {
		if made, _, err := statefulpod.ToPod(s, r); err == nil {
			pod = made
		}
	}
	if pod == nil {
		return nil
	}
	return pod.Spec.Tolerations
}

// uid names the Pod that the request is about: the Pod on the node, or else the last one there.
func (p *planner) uid(s *v1alpha1.StatefulPod, pod *corev1.Pod, node string) string {
	if pod != nil && pod.Spec.NodeName == node {
		return string(pod.UID)
	}
	if old := p.before[s.Spec.Index]; old != nil && old.Node == node && old.PodUID != "" {
		return old.PodUID
	}
	return s.Status.PodUID
}

// asked is what the node itself wants, by its mark or by being lost, or still wants of a pod that was taken from it.
func (p *planner) asked(s *v1alpha1.StatefulPod, node string, at presence) (v1alpha1.MaintenanceWish, bool) {
	n, known := p.Nodes[node]
	if !known || Ownerless(p.Pods[s.Name]) {
		return v1alpha1.MaintenanceWish{}, false
	}
	var mark *Mark
	request := v1alpha1.MaintenanceWish{Mode: Permanent, Cause: v1alpha1.CauseMaintenance}
	if n != nil {
		mark = MarkOf(n)
	}
	if mark != nil {
		request.RequestID, request.Deadline = mark.RequestID, mark.Deadline
	}
	announced := !Lost(n) && p.Drainers.AskToLeave(n)
	switch {
	case !workload.OfPod(s).Creates():
		// There is no swap, and Kubernetes clears a lost node.
		request.Mode = Temporary
		return request, announced && keepsAway(n, p.tolerations(s)) || !Lost(n) && MarkStops(n, s, p.tolerations(s))
	case Lost(n):
		request.Cause, request.NodeGone = v1alpha1.CauseNodeLost, true
		return request, true
	case mark != nil && mark.Mode != "":
		request.Mode = mark.Mode
		return request, true
	case announced:
		request.Mode = Temporary
		return request, true
	}
	old := p.before[s.Spec.Index]
	if old == nil || old.Node != node || old.Cause != v1alpha1.CauseMaintenance {
		return v1alpha1.MaintenanceWish{}, false
	}
	// A mark that cannot be read changes nothing. Without a mark a pod that was taken waits until its node takes it back.
	waits := old.Mode == Temporary && at == held && (!Ready(n) || p.emptied(s, node))
	request = *old
	request.NodeGone = false // proof is never remembered
	return request, mark != nil || waits
}

// needsSwap says whether a guarded pod is to leave for good the only node that can use its volumes, although they are not known to
// be lost with that node. About the loss of a local disk, the policy is asked.
func needsSwap(s *v1alpha1.StatefulPod, mark *Mark) bool {
	return !workload.OfPod(s).Creates() && mark.Mode == Permanent && s.Status.NodeBound && !CannotSwap(s)
}

// evicted is what a recorded eviction wants; nothing when it is over, which is noted.
func (p *planner) evicted(s *v1alpha1.StatefulPod, pod *corev1.Pod, node string) v1alpha1.MaintenanceWish {
	e, err := EvictionOf(s)
	if err == nil && e == nil {
		return v1alpha1.MaintenanceWish{}
	}
	if err == nil && e.Lapsed {
		if ends := e.LastSeen.Add(evictionLasts); p.Now.Before(ends) {
			p.lookAgain(ends)
		} else {
			p.out.Over = append(p.out.Over, s.Name)
		}
		return v1alpha1.MaintenanceWish{}
	}
	if err == nil && e.Node != "" && e.Node == node && !p.over(e, s, pod) {
		return v1alpha1.MaintenanceWish{Mode: Temporary, Cause: v1alpha1.CauseEviction, Node: e.Node, PodUID: e.PodUID}
	}
	// Keep the record while the caller could mistake the successor for the evicted Pod.
	if err == nil && e.Node != "" && p.succeeded(e, s, pod) && p.Now.Before(e.LastSeen.Add(rememberedFor)) {
		p.lookAgain(e.LastSeen.Add(rememberedFor))
		return v1alpha1.MaintenanceWish{}
	}
	p.out.Over = append(p.out.Over, s.Name)
	return v1alpha1.MaintenanceWish{}
}

// succeeded says whether another pod has taken the evicted one's place, or is about to. One that was just taken from an open node
// comes straight back.
func (p *planner) succeeded(e *Eviction, s *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	if pod == nil {
		return s.Spec.State != v1alpha1.Stopped || !e.Emptied && p.Now.Sub(e.LastSeen) < stillAsking
	}
	return string(pod.UID) != e.PodUID
}

func (p *planner) lookAgain(at time.Time) {
	if p.out.LookAgain.IsZero() || at.Before(p.out.LookAgain) {
		p.out.LookAgain = at
	}
}

// over says whether an eviction is done with: the pod was taken and its node takes it back, another one stands in its
// place, the drain was given up, or nobody asks anymore.
func (p *planner) over(e *Eviction, s *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	n, known := p.Nodes[e.Node]
	if known && n == nil {
		return true
	}
	out := p.emptied(s, e.Node)
	ends := e.LastSeen.Add(evictionLasts)
	switch {
	case pod != nil && string(pod.UID) != e.PodUID:
		return true
	case pod == nil && s.Spec.State != v1alpha1.Stopped:
		return true
	case pod == nil && (!known || Ready(n) && !out):
		return true
	case out:
		return false
	case known && e.Emptied && pod != nil:
		return true // the node was opened again before the pod was taken
	case !p.Now.Before(ends):
		return true
	}
	p.lookAgain(ends)
	return false
}
