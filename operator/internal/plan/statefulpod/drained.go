package statefulpod

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// UsualMove is how long a drained pod may take to stop, and again to start, before the details are written to statuses.
const UsualMove = 20 * time.Second

// Drained reports whether the StatefulPod has the open grant of a disruption, as in a node's drain. It is unrelated to the stage drain.
func Drained(spod *v1alpha1.StatefulPod) bool {
	return HasOpenGrant(spod) && spod.Spec.Grant.Type == v1alpha1.Disrupt
}

// StartsNormally reports whether nothing is known to keep a new Pod from becoming Ready. The Pod is nil until it is created.
func StartsNormally(pod *corev1.Pod) bool {
	if pod == nil {
		return true
	}
	unschedulable := podConditionIs(pod, corev1.PodScheduled, corev1.ConditionFalse)
	if unschedulable || pod.DeletionTimestamp != nil || Terminal(pod) || hasCrashingContainer(pod) {
		return false
	}
	containers := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	return !slices.ContainsFunc(containers, waitsAfterFailure)
}

// waitsAfterFailure reports whether a container waits with another reason than those that the kubelet gives to every new one.
func waitsAfterFailure(container corev1.ContainerStatus) bool {
	waiting := container.State.Waiting
	return waiting != nil && !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason)
}
