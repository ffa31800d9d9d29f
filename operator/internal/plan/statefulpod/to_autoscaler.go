package statefulpod

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Annotations that cluster-autoscaler reads.
const (
	safeToEvict        = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	safeToEvictVolumes = safeToEvict + "-local-volumes"
)

// NeedsSafeToEvict says whether cluster-autoscaler would evict the Pod if it were a StatefulSet's, and has not been told so.
// By default it never empties a node with a Pod of a controller that it does not know (its rule replicated). The annotation
// also overrides its rule localstorage, so a Pod that this rule protects does not get it.
func NeedsSafeToEvict(pod *corev1.Pod) bool {
	if _, told := pod.Annotations[safeToEvict]; told {
		return false
	}
	expendable := strings.Split(pod.Annotations[safeToEvictVolumes], ",")
	return !slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		onDisk := v.HostPath != nil || v.EmptyDir != nil && v.EmptyDir.Medium != corev1.StorageMediumMemory
		return onDisk && !slices.Contains(expendable, v.Name)
	})
}

// evictable is the Pod with the annotation that lets cluster-autoscaler ask for its eviction; nil when it is not to get it.
func evictable(in Input, pod *corev1.Pod) *corev1.Pod {
	if !in.Evictable || !NeedsSafeToEvict(pod) {
		return nil
	}
	next := pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, safeToEvict, "true")
	return next
}
