package maintenance

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Modes of maintenance, as a Node's mark and a maintenance request name them.
const (
	Temporary = "temporary"
	Permanent = "permanent"
)

// Mark is what a Node asks for.
type Mark struct {
	// Mode is the strongest that can be read; empty when none can.
	Mode string
	// RequestID is the requester's own name for it.
	RequestID string
	// Deadline after which it happens anyway.
	Deadline *metav1.Time
	// Problem says what cannot be read and what to write instead; empty when all can.
	Problem string
}

// MarkOf reads a Node's annotations and taints; nil when it is not marked. An annotation and a taint are worth the same;
// permanent is stronger than temporary.
func MarkOf(n *corev1.Node) *Mark {
	var values []string
	if v, ok := n.Annotations[v1alpha1.AnnotationMaintenance]; ok {
		values = append(values, v)
	}
	for _, t := range n.Spec.Taints {
		if t.Key == v1alpha1.AnnotationMaintenance {
			values = append(values, t.Value)
		}
	}
	if len(values) == 0 {
		return nil
	}
	m := &Mark{RequestID: n.Annotations[v1alpha1.AnnotationMaintenanceID]}
	for _, v := range values {
		switch {
		case v == Permanent, v == Temporary && m.Mode == "":
			m.Mode = v
		case v != Temporary:
			m.Problem = fmt.Sprintf("%s: %q is unknown; write temporary or permanent", v1alpha1.AnnotationMaintenance, v)
		}
	}
	m.readDeadline(n)
	return m
}

func (m *Mark) readDeadline(n *corev1.Node) {
	text, ok := n.Annotations[v1alpha1.AnnotationMaintenanceDeadline]
	if !ok {
		return
	}
	at, err := time.Parse(time.RFC3339, text)
	if err == nil {
		// A stored deadline comes back in whole seconds, and must compare equal.
		deadline := metav1.NewTime(at.Truncate(time.Second))
		m.Deadline = &deadline
		return
	}
	if m.Problem == "" {
		m.Problem = fmt.Sprintf("%s: %q is no time and is not heeded; write one such as 2026-01-31T22:00:00Z",
			v1alpha1.AnnotationMaintenanceDeadline, text)
	}
}

// Ready says whether the node's kubelet reports it as such. A Node that reports nothing is not.
func Ready(n *corev1.Node) bool { return readiness(n) == corev1.ConditionTrue }

func readiness(n *corev1.Node) corev1.ConditionStatus {
	for i := range n.Status.Conditions {
		if n.Status.Conditions[i].Type == corev1.NodeReady {
			return n.Status.Conditions[i].Status
		}
	}
	return ""
}

// unreachable says whether nobody has heard of the node for a while. A kubelet that reports itself not ready still runs,
// and so may its pods.
func unreachable(n *corev1.Node) bool {
	return readiness(n) == corev1.ConditionUnknown || tainted(n, corev1.TaintNodeUnreachable)
}

func tainted(n *corev1.Node, key string) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key })
}

// closingTaints are ours, and those that Karpenter and cluster-autoscaler put on a node before they empty it. Any other taint may
// be one that dedicates the node to the very pods that are to stay away.
var closingTaints = []string{v1alpha1.AnnotationMaintenance, "karpenter.sh/disrupted", "ToBeDeletedByClusterAutoscaler"}

// OfAutoscaler says whether a taint with that key announces the node's deletion.
func OfAutoscaler(key string) bool {
	return key != v1alpha1.AnnotationMaintenance && slices.Contains(closingTaints, key)
}

// closed says whether no new pod can be put on the node: it is cordoned, or has a taint that stands for a cordon.
func closed(n *corev1.Node) bool {
	return n.Spec.Unschedulable || slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		return slices.Contains(closingTaints, t.Key) && t.Effect != corev1.TaintEffectPreferNoSchedule
	})
}

// conditions are the prefixes of taints that report a node's health, such as not-ready or disk-pressure. They do not
// mean that somebody empties the node. Two taints with these prefixes are covered elsewhere: unschedulable by
// Spec.Unschedulable, and out-of-service by Lost.
var conditions = []string{"node.kubernetes.io/", "node.cloudprovider.kubernetes.io/"}

// Emptied says whether somebody wants pods with these tolerations off the node: it is marked, or new ones may not come there, because it
// is cordoned or has a taint. Whoever empties a node does one of these first: kubectl drain cordons, autoscalers taint.
func Emptied(n *corev1.Node, tolerations []corev1.Toleration) bool {
	return n.Spec.Unschedulable || MarkOf(n) != nil || len(ClosingTaints(n.Spec.Taints, tolerations)) > 0
}

// ClosingTaints are the keys of the taints by which somebody wants pods with these tolerations off a node. A mark counts whatever they tolerate.
func ClosingTaints(taints []corev1.Taint, tolerations []corev1.Toleration) (keys []string) {
	for _, t := range taints {
		condition := slices.ContainsFunc(conditions, func(prefix string) bool { return strings.HasPrefix(t.Key, prefix) })
		if (t.Key == v1alpha1.AnnotationMaintenance || !condition && repels(t, tolerations)) && !slices.Contains(keys, t.Key) {
			keys = append(keys, t.Key)
		}
	}
	return keys
}

// MustAvoid says whether a new Pod with these tolerations has to be told to stay off the node: it is not to run there, yet the
// scheduler could put it there.
func MustAvoid(n *corev1.Node, tolerations []corev1.Toleration) bool {
	return (Emptied(n, tolerations) || Lost(n)) && !keepsAway(n, tolerations)
}

func repels(t corev1.Taint, tolerations []corev1.Toleration) bool {
	return t.Effect != corev1.TaintEffectPreferNoSchedule &&
		!slices.ContainsFunc(tolerations, func(o corev1.Toleration) bool { return o.ToleratesTaint(logr.Discard(), &t, true) })
}

// Lost says whether the node provably runs nothing: it does not exist (n is nil), or it is tainted out-of-service and
// not Ready. Kubernetes uses the same rule. An unreachable node is not lost: its pods may still run.
func Lost(n *corev1.Node) bool {
	return n == nil || tainted(n, corev1.TaintNodeOutOfService) && !Ready(n)
}
