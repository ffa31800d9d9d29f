package kubernetes

import (
	"slices"
	"strings"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
)

// tolerations are those of an application's pods on one node, by set. They outlast a Pod, so that a node does not seem to
// open or close while its pod is missing.
type tolerations map[string][]corev1.Toleration

// repelledBy reports whether a taint keeps one of the sets off the node, by the scheduler's rule (plugin TaintToleration).
// Autoscalers taint a node that they empty, where kubectl drain cordons it.
func (t tolerations) repelledBy(taint corev1.Taint) bool {
	if taint.Effect == corev1.TaintEffectPreferNoSchedule || isCondition(taint.Key) {
		return false
	}
	for _, list := range t {
		if !slices.ContainsFunc(list, func(o corev1.Toleration) bool { return o.ToleratesTaint(logr.Discard(), &taint, true) }) {
			return true
		}
	}
	return false
}

// isCondition reports whether a taint only repeats the node's health or its cordon, which are facts already.
func isCondition(key string) bool {
	return strings.HasPrefix(key, "node.kubernetes.io/") || strings.HasPrefix(key, "node.cloudprovider.kubernetes.io/")
}

// tolerationsOf returns the pod's tolerations, without those for node conditions, which nearly every pod has.
func tolerationsOf(p *corev1.Pod) []corev1.Toleration {
	var list []corev1.Toleration
	for _, t := range p.Spec.Tolerations {
		if !isCondition(t.Key) {
			list = append(list, corev1.Toleration{Key: t.Key, Operator: t.Operator, Value: t.Value, Effect: t.Effect})
		}
	}
	return list
}
