package upgrade

import (
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/nodefit"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// A daemon is a DaemonSet or a static pod. No drain moves its pod, but the command stops it, and a Ready node does not show that it is back.

// daemonOf returns a text such as "DaemonSet kube-system/cilium", or "" for a pod that a drain evicts.
func daemonOf(pod *corev1.Pod) string {
	if metav1.HasAnnotation(pod.ObjectMeta, corev1.MirrorPodAnnotationKey) { // the kubelet appends its node's name
		return "static pod " + pod.Namespace + "/" + strings.TrimSuffix(pod.Name, "-"+pod.Spec.NodeName)
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "DaemonSet" {
		return daemonSetName(pod.Namespace, owner.Name)
	}
	return ""
}

func daemonSetName(namespace, name string) string { return "DaemonSet " + namespace + "/" + name }

// nodeOfDaemon returns the pod's node, also before it is scheduled. As in Kubernetes' page "DaemonSet", its node affinity names that node.
func nodeOfDaemon(pod *corev1.Pod) string {
	affinity := ptr.Deref(ptr.Deref(pod.Spec.Affinity, corev1.Affinity{}).NodeAffinity, corev1.NodeAffinity{})
	for _, term := range ptr.Deref(affinity.RequiredDuringSchedulingIgnoredDuringExecution, corev1.NodeSelector{}).NodeSelectorTerms {
		if pod.Spec.NodeName == "" && len(term.MatchFields) == 1 && len(term.MatchFields[0].Values) == 1 {
			return term.MatchFields[0].Values[0]
		}
	}
	return pod.Spec.NodeName
}

// place is where a daemon has or needs a pod.
type place struct{ node, daemon string }

// UnreadyDaemons returns the daemons without a Ready pod, by node.
func UnreadyDaemons(nodes []corev1.Node, pods []corev1.Pod, sets []appsv1.DaemonSet) map[string][]string {
	isReady := map[place]bool{}
	for _, set := range sets {
		if set.DeletionTimestamp != nil || set.Status.CurrentNumberScheduled >= set.Status.DesiredNumberScheduled {
			continue
		}
		// Some of its pods do not exist, as when admission refuses them on a new node.
		pod := &corev1.Pod{Spec: set.Spec.Template.Spec}
		for i := range nodes {
			if nodefit.Takes(&nodes[i], pod) {
				isReady[place{nodes[i].Name, daemonSetName(set.Namespace, set.Name)}] = false
			}
		}
	}
	for i := range pods {
		pod := &pods[i]
		if daemon := daemonOf(pod); daemon != "" {
			at := place{nodeOfDaemon(pod), daemon}
			isReady[at] = isReady[at] || podstate.Ready(pod)
		}
	}
	maps.DeleteFunc(isReady, func(_ place, ready bool) bool { return ready })
	unready := map[string][]string{}
	for at := range isReady {
		unready[at.node] = append(unready[at.node], at.daemon)
		slices.Sort(unready[at.node])
	}
	return unready
}

// DaemonSet identifies a DaemonSet for as long as nobody edits which nodes it wants.
type DaemonSet struct {
	Name string `json:"name"`
	// Placement is a checksum of its node selector, affinity and tolerations.
	Placement uint32 `json:"placement"`
}

// NodesOfDaemonSets returns the nodes on which each DaemonSet has a Ready pod, and keeps it. Its controller deletes the pod from a node
// that it no longer selects, or that has a NoExecute taint which the pod does not tolerate (NodeShouldRunDaemonPod).
func NodesOfDaemonSets(nodes []corev1.Node, pods []corev1.Pod, sets []appsv1.DaemonSet) map[DaemonSet]map[string]bool {
	ready := map[place]*corev1.Pod{}
	for i := range pods {
		if pod := &pods[i]; podstate.Ready(pod) && pod.DeletionTimestamp == nil {
			ready[place{pod.Spec.NodeName, daemonOf(pod)}] = pod
		}
	}
	all := map[DaemonSet]map[string]bool{}
	for _, set := range sets {
		if set.DeletionTimestamp != nil {
			continue
		}
		template := &corev1.Pod{Spec: set.Spec.Template.Spec}
		placement, _ := json.Marshal([]any{template.Spec.NodeSelector, template.Spec.Affinity, template.Spec.Tolerations}) //nolint:errcheck // they were decoded
		id := DaemonSet{Name: daemonSetName(set.Namespace, set.Name), Placement: crc32.ChecksumIEEE(placement)}
		all[id] = map[string]bool{}
		for i := range nodes {
			n := &nodes[i]
			pod := ready[place{n.Name, id.Name}]
			evicts := func(t corev1.Taint) bool {
				return t.Effect == corev1.TaintEffectNoExecute && nodestate.TaintRepels(t, pod.Spec.Tolerations)
			}
			all[id][n.Name] = pod != nil && storage.PodSelects(template, n) && !slices.ContainsFunc(n.Spec.Taints, evicts)
		}
	}
	return all
}

// daemonShortage returns a daemon that is not back on the member's upgraded node, or nil. lackingNodes counts a node that is down itself.
func (p *planner) daemonShortage(m *member) *shortage {
	if m.Stage != Done || whyUnavailable(m.node) != "" {
		return nil
	}
	for _, daemon := range p.in.Survey.UnreadyDaemons[m.Name] {
		if !slices.Contains(m.UnreadyDaemons, daemon) {
			return &shortage{node: m.Name, text: daemon + " is not Ready on " + m.Name}
		}
	}
	return nil
}

// noteDaemonSets stores which DaemonSets have to come back on the member's node. An earlier command may have cost it some already.
func (p *planner) noteDaemonSets(m *member) {
	m.DaemonSets = append([]DaemonSet{}, m.DaemonSets...)
	for set, runsOn := range p.in.Survey.DaemonSets {
		if runsOn[m.Name] && !slices.Contains(m.DaemonSets, set) {
			m.DaemonSets = append(m.DaemonSets, set)
		}
	}
	slices.SortFunc(m.DaemonSets, func(a, b DaemonSet) int { return strings.Compare(a.Name, b.Name) })
}

// lostDaemonSet returns a DaemonSet that has fewer Ready pods on the upgraded nodes than before, or nil. Its own status does not show that,
// since it no longer wants a pod on such a node. The nodes count together, because successors may take each other's places.
func (p *planner) lostDaemonSet() *shortage {
	var upgraded []*member
	gained := map[DaemonSet]int{}
	for _, m := range p.members {
		if m.Skipped || m.Stage != Done || m.DaemonSets == nil || whyUnavailable(m.node) != "" {
			continue
		}
		upgraded = append(upgraded, m)
		for set, runsOn := range p.in.Survey.DaemonSets {
			if runsOn[m.Name] {
				gained[set]++
			}
			if slices.Contains(m.DaemonSets, set) {
				gained[set]--
			}
		}
	}
	for _, m := range upgraded {
		for _, set := range m.DaemonSets {
			if gained[set] < 0 && !p.in.Survey.DaemonSets[set][m.Name] {
				return &shortage{node: m.Name, text: set.Name + " no longer runs on " + m.Name + " (see the node's labels and taints)"}
			}
		}
	}
	return nil
}
