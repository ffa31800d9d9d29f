package webhook

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
)

// warnOfHeldNodes returns a warning for each retired node that a last copy of the selected guarded sets keeps holding after their guard ends.
func (o Options) warnOfHeldNodes(ctx context.Context, namespace string, selects func(*v1alpha1.LiStatefulSet) bool) (warnings []string) {
	nodes := &corev1.NodeList{}
	if o.Cached.List(ctx, nodes, kube.Shared) != nil {
		return nil
	}
	reads := &kube.Reads{From: o.Cached, Namespace: namespace}
	cluster := disks.Cluster{Nodes: nodes.Items, StatefulPods: kube.List(ctx, reads, &v1alpha1.StatefulPodList{}).Items}
	sets := kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}).Items
	for i := range sets {
		if set := &sets[i]; set.StandsIn() && selects(set) {
			warnings = append(warnings, disks.HeldNodeWarnings(set, cluster, nil)...)
		}
	}
	return warnings
}
