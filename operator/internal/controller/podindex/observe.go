package podindex

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/podindex"
)

// readInput reads a block through r. It returns false if the block is gone, terminating or without an owner.
func (c *Controller) readInput(ctx context.Context, r client.Reader, key types.NamespacedName) (plan.Input, bool, error) {
	in := plan.Input{Index: &v1alpha1.PodIndex{}, Now: c.deps.Clock.Now()}
	reads := &kube.Reads{From: r, Namespace: key.Namespace}
	if !reads.Get(ctx, key.Name, in.Index) {
		return in, false, reads.Err
	}
	owner := metav1.GetControllerOf(in.Index)
	if !in.Index.DeletionTimestamp.IsZero() || owner == nil {
		return in, false, nil
	}
	ofSet := client.MatchingLabels{v1alpha1.LabelSet: in.Index.Spec.Set}
	ofBlock := client.MatchingLabels{v1alpha1.LabelSet: in.Index.Spec.Set, v1alpha1.LabelBlock: in.Index.Labels[v1alpha1.LabelBlock]}
	owned, others := kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.OperationList{}, ofBlock).Items, in.Index.UID)
	in.Operations = owned
	in.Ownerless = slices.DeleteFunc(others, func(o v1alpha1.Operation) bool {
		return len(o.OwnerReferences) > 0 || o.DeletionTimestamp != nil || o.Spec.PodIndex != in.Index.Name
	})
	in.StatefulPods, _ = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, ofBlock).Items, owner.UID)
	set := &v1alpha1.LiStatefulSet{}
	if reads.Get(ctx, in.Index.Spec.Set, set) && set.UID == owner.UID && set.DeletionTimestamp.IsZero() {
		in.Set = set
	}
	if plan.NeedsWholeSet(in) {
		in.Blocks, _ = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.PodIndexList{}, ofSet).Items, owner.UID)
		in.StatefulPods, _ = kube.SplitOwned(kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, ofSet).Items, owner.UID)
	}
	if plan.NeedsPVCs(in) {
		in.PVCs = kube.List(ctx, reads, &corev1.PersistentVolumeClaimList{}, ofSet).Items
	}
	return in, true, reads.Err
}
