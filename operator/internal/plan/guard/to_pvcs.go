package guard

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// GoesWithItsPod reports whether the garbage collector deletes the PVC once its Pod is gone.
func GoesWithItsPod(c *corev1.PersistentVolumeClaim) bool {
	return slices.ContainsFunc(c.OwnerReferences, isOwnPod(c))
}

// isOwnPod returns a function that reports whether an owner of the PVC is the Pod that the PVC is named after.
func isOwnPod(c *corev1.PersistentVolumeClaim) func(metav1.OwnerReference) bool {
	return func(o metav1.OwnerReference) bool { return o.Kind == "Pod" && strings.HasSuffix(c.Name, "-"+o.Name) }
}

// pvcsToDetach returns the changes that remove Pods from the owners of their PVCs. The StatefulSet controller may have set those owners before
// config/guards/claims.yaml prevented it. Without that rule it would set them again at once for a surplus pod, so that pod's PVCs are skipped.
// With whenDeleted Delete, a PVC that is left without an owner gets the StatefulSet instead.
func pvcsToDetach(in Input) (list []Relabel) {
	w := in.Workload
	for i := range in.PVCs {
		c := &in.PVCs[i]
		index, labeled := v1alpha1.IndexOf(c.Labels)
		if w.statefulSet == nil || !w.HoldsBack(v1alpha1.HeldScaleIns) || !labeled || !GoesWithItsPod(c) {
			continue
		}
		if !in.holdsPVCs() && !w.wantsOrdinal(index) {
			continue
		}
		to := c.ObjectMeta.DeepCopy()
		to.OwnerReferences = slices.DeleteFunc(to.OwnerReferences, isOwnPod(c))
		r := w.statefulSet.Spec.PersistentVolumeClaimRetentionPolicy
		if r != nil && r.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType && len(to.OwnerReferences) == 0 {
			to.OwnerReferences = []metav1.OwnerReference{w.AsOwner()}
		}
		list = append(list, Relabel{From: &c.ObjectMeta, To: to})
	}
	return list
}
