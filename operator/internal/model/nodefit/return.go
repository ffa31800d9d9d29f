package nodefit

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	resourcehelper "k8s.io/component-helpers/resource"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/model/storage"
)

// RuleAgainstReturn names the rule that keeps a pod off a node once the present Pod of its name is gone. It returns "" if there is none, or if
// the node is unknown. pods are those of its namespace, and also all of that node if the pod Grows.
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
		return "it does not tolerate a taint of that node; see kubectl describe node " + nodeName
	case node.Spec.Unschedulable && !ToleratesCordon(pod):
		return "that node is cordoned; uncordon it once nobody works on it"
	}
	return cmp.Or(roomAgainstReturn(pod, node, pods), neighborsAgainstReturn(pod, node, nodes, pods))
}

// presentPod returns the Pod that has the name of the pod now, or nil.
func presentPod(pod *corev1.Pod, pods []corev1.Pod) *corev1.Pod {
	at := slices.IndexFunc(pods, func(other corev1.Pod) bool { return hasSameName(&other, pod) })
	if at < 0 {
		return nil
	}
	return &pods[at]
}

func hasSameName(a, b *corev1.Pod) bool { return a.Namespace == b.Namespace && a.Name == b.Name }

// NewPVCs returns the PVCs that the successor mounts, and the present Pod among pods does not.
func NewPVCs(successor *corev1.Pod, pods []corev1.Pod) (names []string) {
	present := presentPod(successor, pods)
	if present == nil {
		return nil
	}
	for i := range successor.Spec.Volumes {
		source := successor.Spec.Volumes[i].PersistentVolumeClaim
		isSame := func(v corev1.Volume) bool {
			return v.PersistentVolumeClaim != nil && v.PersistentVolumeClaim.ClaimName == source.ClaimName
		}
		if source != nil && !slices.ContainsFunc(present.Spec.Volumes, isSame) {
			names = append(names, source.ClaimName)
		}
	}
	return names
}

// Grows reports whether the pod requests more of something than the present Pod of its name. Otherwise it fits where that one is.
func Grows(pod *corev1.Pod, pods []corev1.Pod) bool {
	present := presentPod(pod, pods)
	return present != nil && len(growthOf(pod, present)) > 0
}

// growthOf returns those requests of the pod that exceed the present Pod's.
func growthOf(pod, present *corev1.Pod) Resources {
	had := RequestsOf(present)
	more := ResourcesOf(requestsOnceCreated(pod))
	maps.DeleteFunc(more, func(name corev1.ResourceName, amount int64) bool { return amount <= had[name] })
	return more
}

// requestsOnceCreated returns the requests of a pod that the API server has not seen yet. That takes a limit for a missing request (SetDefaults_Pod).
func requestsOnceCreated(pod *corev1.Pod) corev1.ResourceList {
	pod = pod.DeepCopy()
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			requests := corev1.ResourceList{}
			maps.Copy(requests, containers[i].Resources.Limits)
			maps.Copy(requests, containers[i].Resources.Requests)
			containers[i].Resources.Requests = requests
		}
	}
	return resourcehelper.PodRequests(pod, resourcehelper.PodResourcesOptions{})
}

// roomAgainstReturn is the part of RuleAgainstReturn that depends on the node's size.
func roomAgainstReturn(pod *corev1.Pod, node *corev1.Node, pods []corev1.Pod) string {
	requests := requestsOnceCreated(pod)
	needed := ResourcesOf(requests)
	present := presentPod(pod, pods)
	if present != nil {
		needed = growthOf(pod, present).Without(Unlisted(present, node))
	}
	size := ResourcesOf(node.Status.Allocatable)
	if _, short := (Room{Size: size, Free: size}).After(needed); short != "" {
		return fmt.Sprintf("it requests %s of %s, and the whole node has %s", new(requests[short]), short, new(node.Status.Allocatable[short]))
	}
	if present == nil {
		return ""
	}
	free := maps.Clone(size)
	for i := range pods {
		if other := &pods[i]; other != present && other.Spec.NodeName == node.Name && !makesRoom(other, pod) {
			free.Subtract(RequestsOf(other))
		}
	}
	_, short := Room{Size: size, Free: free}.After(needed)
	if short == "" {
		return ""
	}
	left := resource.NewQuantity(max(0, free[short]), requests[short].Format)
	if short == corev1.ResourceCPU {
		left.SetMilli(max(0, free[short]))
	}
	return fmt.Sprintf("it requests %s of %s, and other pods leave %s; move one of those, or request less", new(requests[short]), short, left)
}

// WithPriority returns the pod as the admission plugin Priority leaves it. A pod without a class gets the default one, or else 0.
func WithPriority(pod *corev1.Pod, classes []schedulingv1.PriorityClass) *corev1.Pod {
	pod = pod.DeepCopy()
	name := pod.Spec.PriorityClassName
	at := slices.IndexFunc(classes, func(c schedulingv1.PriorityClass) bool { return c.Name == name || (name == "" && c.GlobalDefault) })
	switch {
	case at >= 0:
		pod.Spec.Priority = &classes[at].Value
		pod.Spec.PreemptionPolicy = classes[at].PreemptionPolicy
	case name == "":
		pod.Spec.Priority = new(int32)
	}
	return pod
}

// makesRoom reports whether the neighbor ends by itself, or kube-scheduler would preempt it for the pod. A pod of unknown priority
// preempts none.
func makesRoom(neighbor, pod *corev1.Pod) bool {
	preempts := pod.Spec.Priority != nil && ptr.Deref(pod.Spec.PreemptionPolicy, corev1.PreemptLowerPriority) != corev1.PreemptNever
	isLower := ptr.Deref(neighbor.Spec.Priority, 0) < ptr.Deref(pod.Spec.Priority, 0)
	return podstate.Terminal(neighbor) || neighbor.DeletionTimestamp != nil || (preempts && isLower)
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
		if !hasSameName(&pods[i], pod) && !podstate.Terminal(&pods[i]) {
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
