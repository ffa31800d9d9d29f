package turn

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// Input is one look at the cluster. Nothing in it is changed, and the order of its lists does not matter.
type Input struct {
	Nodes        []corev1.Node
	Sets         []v1alpha1.LiStatefulSet
	StatefulPods []v1alpha1.StatefulPod
	Pods         []corev1.Pod
	// Indexes, Operations and Drainers matter only to Make.
	Indexes    []v1alpha1.PodIndex
	Operations []v1alpha1.Operation
	Drainers   maintenance.Drainers
	Now        time.Time
}

// Pool is the input, joined: which applications have pods on which nodes.
type Pool struct {
	nodes  []*node
	byName map[string]*node
	// open are the nodes that take pods, by zone. The empty zone has them all.
	open map[string][]*node
}

type node struct {
	*corev1.Node
	// members are on it, or have left it and are on no other yet.
	members []*member
}

// member is one pod of an application.
type member struct {
	*v1alpha1.StatefulPod
	// pod is nil while there is none.
	pod *corev1.Pod
	set *set
	// left is as in Whereabouts.
	left bool
}

// budget is a hard cap, of a set or an application.
type budget struct {
	limit int32
	// down counts the pods that have served and do not now, and moving those of them that an open grant has taken.
	down, moving int32
}

type set struct {
	*v1alpha1.LiStatefulSet
	budget, application *budget
	served              int
}

// NewPool joins the input.
func NewPool(in Input) *Pool {
	p := &Pool{byName: make(map[string]*node, len(in.Nodes)), open: map[string][]*node{}}
	for i := range in.Nodes {
		n := &node{Node: &in.Nodes[i]}
		p.nodes, p.byName[n.Name] = append(p.nodes, n), n
	}
	slices.SortFunc(p.nodes, func(a, b *node) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range p.nodes {
		if n.Spec.Unschedulable || maintenance.MarkOf(n.Node) != nil || !maintenance.Ready(n.Node) {
			continue
		}
		if p.open[""] = append(p.open[""], n); n.zone() != "" {
			p.open[n.zone()] = append(p.open[n.zone()], n)
		}
	}
	sets := setsOf(in.Sets)
	p.addMembers(in, sets)
	countCaps(sets)
	return p
}

func keyOf(o metav1.Object) types.NamespacedName {
	return types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()}
}

func setsOf(all []v1alpha1.LiStatefulSet) map[types.NamespacedName]*set {
	sets, applications := make(map[types.NamespacedName]*set, len(all)), map[types.NamespacedName]*budget{}
	for i := range all {
		s := &all[i]
		if s.DeletionTimestamp != nil {
			continue
		}
		key := types.NamespacedName{Namespace: s.Namespace, Name: s.ApplicationName()}
		applications[key] = cmp.Or(applications[key], &budget{})
		sets[keyOf(s)] = &set{LiStatefulSet: s, budget: &budget{}, application: applications[key]}
	}
	return sets
}

func (p *Pool) addMembers(in Input, sets map[types.NamespacedName]*set) {
	pods := make(map[types.NamespacedName]*corev1.Pod, len(in.Pods))
	for i := range in.Pods {
		pods[keyOf(&in.Pods[i])] = &in.Pods[i]
	}
	for i := range in.StatefulPods {
		s := &in.StatefulPods[i]
		m := &member{StatefulPod: s, set: sets[types.NamespacedName{Namespace: s.Namespace, Name: s.Spec.Set}]}
		if m.set == nil || !metav1.IsControlledBy(s, m.set) {
			continue
		}
		if pod := pods[keyOf(s)]; statefulpod.Owned(s, pod) {
			m.pod = pod
		}
		var on string
		if on, m.left = Whereabouts(s, m.pod); p.byName[on] != nil {
			p.byName[on].members = append(p.byName[on].members, m)
		}
		m.count()
	}
	for _, n := range p.nodes {
		slices.SortFunc(n.members, func(a, b *member) int {
			return cmp.Or(strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
		})
	}
}

func (m *member) count() {
	if hardcap.Served(m.StatefulPod) {
		m.set.served++
	}
	if !m.isDown() {
		return
	}
	for _, b := range m.budgets() {
		if b.down++; m.taken() {
			b.moving++
		}
	}
}

func countCaps(sets map[types.NamespacedName]*set) {
	caps := map[*budget]hardcap.Application{}
	for _, s := range sets {
		if s.budget.limit = 1; s.Spec.MaxUnavailable != nil {
			s.budget.limit = hardcap.Of(s.Spec.MaxUnavailable, s.served)
		}
		caps[s.application] = caps[s.application].With(s.LiStatefulSet, s.budget.limit)
	}
	for application, c := range caps {
		application.limit = c.MaxUnavailable()
	}
}

func (n *node) zone() string { return n.Labels[corev1.LabelTopologyZone] }

func (m *member) budgets() [2]*budget { return [2]*budget{m.set.budget, m.set.application} }

func (m *member) isDown() bool {
	return hardcap.Served(m.StatefulPod) && (m.left || !statefulpod.Ready(m.pod))
}

// taken says whether an approved step has the pod down, or is about to.
func (m *member) taken() bool {
	return m.Spec.OutOfService || statefulpod.Open(m.StatefulPod) && statefulpod.Removing(m.Spec.Grant)
}

// staysDown says whether the pod, once it has left, may have to wait for a node to open. closed are further nodes that count as not open.
// A wrong answer costs only time, so it knows neither room nor volumes: a pod with a PVC or a rule of placement is taken to stay in its zone.
func (p *Pool) staysDown(m *member, on *node, closed map[*node]bool) bool {
	// A turn that is given in error cannot be taken back in time, so a pod whose volumes are unknown counts as bound to its node.
	if m.pod == nil || m.Status.NodeBound || m.hasUnknownVolumes(on) || maintenance.WaitsForNode(m.set.LiStatefulSet, m.StatefulPod) {
		return true
	}
	spec, zone := &m.pod.Spec, ""
	apart := spec.Affinity != nil && spec.Affinity.PodAntiAffinity != nil && len(spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0
	if apart || m.hasPVCs() ||
		slices.ContainsFunc(spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool { return c.WhenUnsatisfiable == corev1.DoNotSchedule }) {
		zone = on.zone()
	}
	return !slices.ContainsFunc(p.open[zone], func(n *node) bool {
		return n != on && !closed[n] && !maintenance.Emptied(n.Node, spec.Tolerations) && statefulpod.Selects(m.pod, n.Node) &&
			(!apart || !slices.ContainsFunc(n.members, func(o *member) bool { return o.set == m.set && !o.left }))
	})
}

// hasUnknownVolumes reports whether the pod has PVCs, and its status does not say yet where they can be used. NodeBound is written
// with the pod's node, some seconds after the pod has landed there. For a drained pod the old value holds, since it keeps its PVCs.
func (m *member) hasUnknownVolumes(on *node) bool {
	current := m.Status.Node == on.Name
	beforeDrain := m.Status.Node != "" && statefulpod.Drained(m.StatefulPod)
	return m.hasPVCs() && !current && !beforeDrain
}

// hasPVCs needs the member's Pod.
func (m *member) hasPVCs() bool {
	return slices.ContainsFunc(m.pod.Spec.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
}

// demand is how many pods count against each cap.
type demand map[*budget]int32

// demandOf counts pods of one node. A set with nodeGroup Together counts as one pod there.
func demandOf(members []*member) demand {
	d := demand{}
	for _, m := range members {
		if o := m.set.Spec.Disruption; o != nil && o.NodeGroup == v1alpha1.NodeGroupTogether && d[m.set.budget] > 0 {
			continue
		}
		for _, b := range m.budgets() {
			d[b]++
		}
	}
	return d
}

func (d demand) add(more demand) {
	for b, n := range more {
		d[b] += n
	}
}

// over are the caps that have no room for d beside what is used. More pods than a cap allows need it whole.
func (d demand) over(used demand) (caps []*budget) {
	for b, n := range d {
		if used[b]+min(n, b.limit) > b.limit {
			caps = append(caps, b)
		}
	}
	return caps
}

// tooLarge says whether d alone exceeds a cap.
func (d demand) tooLarge() bool {
	for b, n := range d {
		if n > b.limit {
			return true
		}
	}
	return false
}
