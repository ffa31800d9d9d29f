package kubernetes

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// Available says whether the Pod is Ready and not terminating.
func Available(pod *corev1.Pod) bool { return ready(pod) && pod.DeletionTimestamp == nil }

// Ended says whether the Pod's containers will never run again.
func Ended(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// RevisionOf names the Pod's ControllerRevision.
func RevisionOf(pod *corev1.Pod) string { return pod.Labels[appsv1.ControllerRevisionHashLabelKey] }

func ready(pod *corev1.Pod) bool { return has(pod, corev1.PodReady) }

// pending includes the empty phase: the simulated API server sets no defaults.
func pending(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodPending || pod.Status.Phase == ""
}

func has(pod *corev1.Pod, condition corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == condition && c.Status == corev1.ConditionTrue
	})
}
