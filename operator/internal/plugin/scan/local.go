package scan

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// onLocalDisks finds the pods whose data is lost with their node. Few accounts may read PersistentVolumes, so the operator's word
// on guarded pods counts too. What may not be read is left out.
func onLocalDisks(ctx context.Context, r client.Reader, where client.InNamespace, pods []corev1.Pod, installed bool) (map[types.NamespacedName]bool, error) {
	volumes, guarded := &corev1.PersistentVolumeList{}, &v1alpha1.StatefulPodList{}
	if err := r.List(ctx, volumes); err != nil && !apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("listing persistentvolumes: %w", err)
	}
	if installed {
		if err := r.List(ctx, guarded, where); err != nil && !apierrors.IsForbidden(err) {
			return nil, fmt.Errorf("listing statefulpods: %w", err)
		}
	}
	local, byClaim := map[types.NamespacedName]bool{}, map[types.NamespacedName]*corev1.PersistentVolume{}
	for i := range guarded.Items {
		local[client.ObjectKeyFromObject(&guarded.Items[i])] = guarded.Items[i].Status.NodeLocal
	}
	for i := range volumes.Items {
		if claim := volumes.Items[i].Spec.ClaimRef; claim != nil && volumes.Items[i].Status.Phase == corev1.VolumeBound {
			byClaim[types.NamespacedName{Namespace: claim.Namespace, Name: claim.Name}] = &volumes.Items[i]
		}
	}
	for i := range pods {
		p := &pods[i]
		if slices.ContainsFunc(p.Spec.Volumes, func(v corev1.Volume) bool {
			c := v.PersistentVolumeClaim
			return c != nil && statefulpod.KeptOn(byClaim[types.NamespacedName{Namespace: p.Namespace, Name: c.ClaimName}], p.Spec.NodeName)
		}) {
			local[client.ObjectKeyFromObject(p)] = true
		}
	}
	return local, nil
}
