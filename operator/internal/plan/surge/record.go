package surge

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
)

// record says that the instance gets a second one. It is on the instance's PVC, so it outlasts the Pod and the Policy, and goes with the instance.
type record struct {
	// Cluster, Generation and PromotedAt are those of the Cluster before it was scaled.
	Cluster    types.UID   `json:"cluster"`
	Generation int64       `json:"generation"`
	PromotedAt string      `json:"promotedAt"`
	Since      metav1.Time `json:"since"`
	// GaveUp is true if the second instance has not taken over in time.
	GaveUp bool `json:"gaveUp,omitempty"`
}

// recordOf returns the PVC's record. One that cannot be read is of no Cluster.
func recordOf(pvc *corev1.PersistentVolumeClaim) (r record) {
	if json.Unmarshal([]byte(pvc.Annotations[v1alpha1.AnnotationSurge]), &r) != nil {
		return record{}
	}
	return r
}

// Patch changes the record on a PVC.
type Patch struct{ From, To *corev1.PersistentVolumeClaim }

func (r record) storeOn(pvc *corev1.PersistentVolumeClaim, set string) *Patch {
	text, _ := json.Marshal(r) //nolint:errcheck // its fields always encode
	next := pvc.DeepCopy()
	metav1.SetMetaDataLabel(&next.ObjectMeta, v1alpha1.AnnotationSurge, set)
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationSurge, string(text))
	return &Patch{From: pvc, To: next}
}

func removeRecord(pvc *corev1.PersistentVolumeClaim) *Patch {
	next := pvc.DeepCopy()
	delete(next.Labels, v1alpha1.AnnotationSurge)
	delete(next.Annotations, v1alpha1.AnnotationSurge)
	return &Patch{From: pvc, To: next}
}
