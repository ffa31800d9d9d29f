package guard

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// GoesWithItsPod says whether the garbage collector deletes the claim once its Pod is gone.
func GoesWithItsPod(c *corev1.PersistentVolumeClaim) bool {
	return slices.ContainsFunc(c.OwnerReferences, itsPod(c))
}

func itsPod(c *corev1.PersistentVolumeClaim) func(metav1.OwnerReference) bool {
	return func(o metav1.OwnerReference) bool { return o.Kind == "Pod" && strings.HasSuffix(c.Name, "-"+o.Name) }
}

// rescue takes claims back from their Pods. The StatefulSet controller may have handed them over before config/guards/claims.yaml
// held them. Without that rule it would hand a surplus pod's claims over again at once.
func rescue(in Input) (list []Relabel) {
	w := in.Workload
	for i := range in.Claims {
		c := &in.Claims[i]
		index, labeled := v1alpha1.IndexOf(c.Labels)
		if w.statefulSet == nil || !w.HoldsBack(v1alpha1.HeldScaleIns) || !labeled || !GoesWithItsPod(c) || !in.holdsPVCs() && !w.wants(index) {
			continue
		}
		to := c.ObjectMeta.DeepCopy()
		to.OwnerReferences = slices.DeleteFunc(to.OwnerReferences, itsPod(c))
		r := w.statefulSet.Spec.PersistentVolumeClaimRetentionPolicy
		if r != nil && r.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType && len(to.OwnerReferences) == 0 {
			to.OwnerReferences = []metav1.OwnerReference{w.AsOwner()}
		}
		list = append(list, Relabel{From: &c.ObjectMeta, To: to})
	}
	return list
}
