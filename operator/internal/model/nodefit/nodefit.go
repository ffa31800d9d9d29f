// Package nodefit answers which nodes take a pod, by the filters of kube-scheduler. Takes needs only the node, and Rivals only some other pods.
// Affinity and topology spread need all pods, as a Cluster. Filter joins those rules with the nodes' Room.
package nodefit

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/storage"
)

var (
	// mirroredTaints only repeat a cordon or the condition Ready.
	mirroredTaints = []string{corev1.TaintNodeUnschedulable, corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable}
	// shutdownTaints are set on a node that is down.
	shutdownTaints = []string{corev1.TaintNodeOutOfService, "node.cloudprovider.kubernetes.io/shutdown"}
)

// IsOpen reports whether the node is Ready, and neither cordoned nor marked.
func IsOpen(n *corev1.Node) bool {
	return !n.Spec.Unschedulable && nodestate.MarkOf(n) == nil && nodestate.Ready(n)
}

// Takes reports whether the node takes the pod once it is open: the pod's tolerations, its selectors and the volumes allow it.
func Takes(n *corev1.Node, pod *corev1.Pod, volumes ...*corev1.PersistentVolume) bool {
	return ToleratesNode(n, pod) && storage.CanTake(n, pod, volumes...) == storage.Yes
}

// ToleratesNode reports whether the node's taints admit the pod, apart from those of a cordon and of a node that is not Ready.
func ToleratesNode(n *corev1.Node, pod *corev1.Pod) bool {
	isRepelled := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		endsOnceOpen := slices.Contains(mirroredTaints, t.Key) || (slices.Contains(shutdownTaints, t.Key) && !nodestate.Ready(n))
		return !endsOnceOpen && nodestate.TaintRepels(t, pod.Spec.Tolerations)
	})
	return !isRepelled && len(nodestate.ClosingTaints(n.Spec.Taints, pod.Spec.Tolerations)) == 0
}

// ToleratesCordon reports whether the scheduler may put the pod on a cordoned node.
func ToleratesCordon(pod *corev1.Pod) bool {
	return !nodestate.TaintRepels(corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}, pod.Spec.Tolerations)
}
