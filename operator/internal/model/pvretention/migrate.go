package pvretention

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// isNamedLikePVCOfSet is HasRecordedPVC for a kept PV without the annotation retained-from. The PVCs of a set are called TEMPLATE-SET-INDEX.
func isNamedLikePVCOfSet(volume *corev1.PersistentVolume) bool {
	name := volume.Spec.ClaimRef.Name
	withoutIndex := strings.TrimRight(name, "0123456789")
	return withoutIndex != name && strings.HasSuffix(withoutIndex, "-"+volume.Labels[v1alpha1.LabelSet]+"-")
}
