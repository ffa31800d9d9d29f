package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// repelsNewPod reports whether the scheduler puts no new pod with these tolerations on the node. A cordon counts as a taint, which a pod may
// tolerate (the scheduler's plugin NodeUnschedulable).
func repelsNewPod(n *corev1.Node, tolerations []corev1.Toleration) bool {
	taints := n.Spec.Taints
	if n.Spec.Unschedulable {
		taints = append(slices.Clone(taints), corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
	}
	return slices.ContainsFunc(taints, func(t corev1.Taint) bool { return taintRepels(t, tolerations) })
}
