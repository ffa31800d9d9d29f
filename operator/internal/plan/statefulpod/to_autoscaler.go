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

// NeedsSafeToEvict reports whether cluster-autoscaler would evict the Pod if it were a StatefulSet's, and the Pod lacks the annotation.
// By default cluster-autoscaler never empties a node with a Pod of an unknown controller (its rule replicated). The annotation
// also overrides its rule localstorage, so a Pod that this rule protects does not get it.
func NeedsSafeToEvict(pod *corev1.Pod) bool {
	if _, annotated := pod.Annotations[safeToEvict]; annotated {
		return false
	}
	expendable := strings.Split(pod.Annotations[safeToEvictVolumes], ",")
	return !slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		emptyDirOnDisk := v.EmptyDir != nil && v.EmptyDir.Medium != corev1.StorageMediumMemory
		onDisk := v.HostPath != nil || emptyDirOnDisk
		return onDisk && !slices.Contains(expendable, v.Name)
	})
}

// withSafeToEvict returns a copy of the Pod with the annotation that lets cluster-autoscaler request its eviction.
// It returns nil if the Pod should not get the annotation.
func withSafeToEvict(in Input, pod *corev1.Pod) *corev1.Pod {
	if !in.Evictable || !NeedsSafeToEvict(pod) {
		return nil
	}
	next := pod.DeepCopy()
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, safeToEvict, "true")
	return next
}
