package nodestate

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// LabelKarpenterPool is on each node that Karpenter has added.
	LabelKarpenterPool = "karpenter.sh/nodepool"
	// taintUnneeded is cluster-autoscaler's only sign on a Node. It sets it when it finds the node unneeded, by default ten minutes
	// before it deletes the node (UpdateSoftDeletionTaints).
	taintUnneeded = "DeletionCandidateOfClusterAutoscaler"

	// With the value true, these keep the autoscaler from choosing the node: ValidateNodeDisruptable in Karpenter, and
	// HasNoScaleDownAnnotation in cluster-autoscaler.
	keepFromKarpenter         = "karpenter.sh/do-not-disrupt"
	keepFromClusterAutoscaler = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
)

// IsKarpenters reports whether Karpenter manages the node.
func IsKarpenters(n *corev1.Node) bool { return metav1.HasLabel(n.ObjectMeta, LabelKarpenterPool) }

// MayHaveAutoscaler reports whether an autoscaler could manage the node. cluster-autoscaler matches Nodes with its machines by
// spec.providerID (getNotRegisteredNodes), and --max-bulk-soft-taint-count limits its taint, or turns it off.
func MayHaveAutoscaler(n *corev1.Node) bool { return IsKarpenters(n) || n.Spec.ProviderID != "" }

// IsUnneeded reports whether cluster-autoscaler means to delete the node.
func IsUnneeded(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == taintUnneeded })
}

// IsKeptFromAutoscaler reports whether the Node has its autoscaler's annotation, whoever has set that.
func IsKeptFromAutoscaler(n *corev1.Node) bool { return n.Annotations[keepAnnotation(n)] == "true" }

func keepAnnotation(n *corev1.Node) string {
	if IsKarpenters(n) {
		return keepFromKarpenter
	}
	return keepFromClusterAutoscaler
}

// LocalDisks is the JSON in a Node's annotation assent.dev/local-disks.
type LocalDisks struct {
	// Disks are those of guarded pods, named as in the Answer. Once a pod is gone, no cache shows where its disk is.
	Disks []string `json:"disks,omitempty"`
	// Reason is why the autoscaler must not remove the node; empty if it may.
	Reason string `json:"reason,omitempty"`
	// Added is the autoscaler's annotation, if the operator has set it. One that somebody else has set is never removed.
	Added string `json:"added,omitempty"`
}

// LocalDisksOf returns the Node's record, which is empty if the Node has none that can be read.
func LocalDisksOf(n *corev1.Node) (record LocalDisks) {
	if json.Unmarshal([]byte(n.Annotations[v1alpha1.AnnotationLocalDisks]), &record) != nil {
		return LocalDisks{}
	}
	return record
}

// WithLocalDisks returns a copy of the Node that has the record. It has its autoscaler's annotation for as long as there is a reason.
func WithLocalDisks(n *corev1.Node, disks []string, reason string) *corev1.Node {
	next := n.DeepCopy()
	if added := LocalDisksOf(n).Added; added == keepFromKarpenter || added == keepFromClusterAutoscaler {
		delete(next.Annotations, added)
	}
	delete(next.Annotations, v1alpha1.AnnotationLocalDisks)
	if len(disks) == 0 {
		return next
	}
	record := LocalDisks{Disks: slices.Compact(slices.Sorted(slices.Values(disks))), Reason: reason}
	if reason != "" && !IsKeptFromAutoscaler(next) {
		record.Added = keepAnnotation(next)
		metav1.SetMetaDataAnnotation(&next.ObjectMeta, record.Added, "true")
	}
	text, _ := json.Marshal(record) //nolint:errcheck // strings always encode
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationLocalDisks, string(text))
	return next
}
