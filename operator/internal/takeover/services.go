package takeover

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ownServices returns the Services that the operator created for the set.
func ownServices(v *view) (own []*corev1.Service) {
	for i := range v.services.Items {
		if s := &v.services.Items[i]; v.set != nil && metav1.IsControlledBy(s, v.set) {
			own = append(own, s)
		}
	}
	return own
}

// releaseService changes one of the set's own Services so that it outlives the set, and selects the StatefulSet's pods.
func releaseService(v *view, s *corev1.Service) {
	releaseObject(s, v.set.UID)
	s.Spec.Selector = map[string]string{labelName: v.name}
	s.Labels = mergeMaps(s.Labels, s.Spec.Selector)
}

// servicesForGit returns the Services that are or will be released, without the IP addresses and families that this cluster assigned.
func servicesForGit(v *view) (all []client.Object) {
	for i := range v.services.Items {
		s := v.services.Items[i].DeepCopy()
		if v.set != nil && metav1.IsControlledBy(s, v.set) {
			releaseService(v, s)
		}
		if s.Labels[labelName] != v.name {
			continue
		}
		if s.Spec.ClusterIP != corev1.ClusterIPNone {
			s.Spec.ClusterIP = ""
		}
		s.Spec.ClusterIPs = nil
		s.Spec.IPFamilies = nil
		all = append(all, s)
	}
	return all
}
