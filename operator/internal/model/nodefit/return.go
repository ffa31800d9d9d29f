package nodefit

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcehelper "k8s.io/component-helpers/resource"

	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// RuleAgainstReturn names the rule that keeps a pod off a node once the present Pod of its name is gone. It returns "" if there is none, or if
// the node is unknown. A cordon, and room that other pods take, do not count: both end without a change of the pod.
//
// Pod affinity does not count either, since it may select pods of any namespace, which the caller does not have.
func RuleAgainstReturn(pod *corev1.Pod, nodeName string, nodes []corev1.Node, pods []corev1.Pod) string {
	at := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == nodeName })
	if at < 0 {
		return ""
	}
	node := &nodes[at]
	switch {
	case !storage.PodSelects(pod, node):
		return "its nodeSelector or node affinity excludes that node"
	case !ToleratesNode(node, pod):
		return "it does not tolerate a taint of that node"
	}
	requests := resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
	needed := ResourcesOf(requests)
	if at := slices.IndexFunc(pods, func(other corev1.Pod) bool { return other.Name == pod.Name }); at >= 0 {
		needed = needed.Without(Unlisted(&pods[at], node))
	}
	size := ResourcesOf(node.Status.Allocatable)
	if _, short := (Room{Size: size, Free: size}).After(needed); short != "" {
		return fmt.Sprintf("it requests %s of %s, and the whole node has %s", new(requests[short]), short, new(node.Status.Allocatable[short]))
	}
	return neighborsAgainstReturn(pod, node, nodes, pods)
}

// neighborsAgainstReturn is the part of RuleAgainstReturn that depends on other pods.
func neighborsAgainstReturn(pod *corev1.Pod, node *corev1.Node, nodes []corev1.Node, pods []corev1.Pod) string {
	if !HasRequiredAntiAffinity(pod) && !HasRequiredSpread(pod) && len(hostPortsOf(pod)) == 0 {
		return ""
	}
	byName := make(map[string]*corev1.Node, len(nodes))
	allNodes := make([]*corev1.Node, len(nodes))
	for i := range nodes {
		byName[nodes[i].Name] = &nodes[i]
		allNodes[i] = &nodes[i]
	}
	var others []*corev1.Pod
	for i := range pods {
		if pods[i].Name != pod.Name && !podstate.Terminal(&pods[i]) {
			others = append(others, &pods[i])
		}
	}
	nodeOf := func(other *corev1.Pod) *corev1.Node { return byName[other.Spec.NodeName] }
	isOpen := func(n *corev1.Node) bool { return !n.Spec.Unschedulable }
	n := NewCluster(allNodes, others).NeighborsOf(pod)
	for _, r := range n.rivals {
		if !(Rivals{r}).Rule(nodeOf)(node) {
			return "pod anti-affinity or a host port keeps it apart from " + r.pod.Name
		}
	}
	for i := range n.spreads {
		if s := &n.spreads[i]; !n.spreadRule(s, nodeOf, isOpen)(node) {
			return fmt.Sprintf("its spread over %s would exceed maxSkew %d; move a pod, or write whenUnsatisfiable: ScheduleAnyway", s.TopologyKey, s.MaxSkew)
		}
	}
	return ""
}
