package podstate

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// exitCodeSIGTERM is the exit code of a process that leaves SIGTERM to the system's default handling. Java and etcd do.
const exitCodeSIGTERM = 128 + 15

// CrashOf returns the last termination of a container that has crashed and is not ready again, or nil. A clean exit, or one by
// SIGTERM, counts as a crash only in CrashLoopBackOff.
func CrashOf(s *corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
	if s.Ready || ended == nil {
		return nil
	}
	cleanExit := ended.ExitCode == 0 || ended.ExitCode == exitCodeSIGTERM
	inCrashLoop := s.State.Waiting != nil && s.State.Waiting.Reason == "CrashLoopBackOff"
	if cleanExit && !inCrashLoop {
		return nil
	}
	return ended
}

// HasCrashingContainer reports whether CrashOf finds a crash in any container or init container.
func HasCrashingContainer(pod *corev1.Pod) bool {
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range list {
			if CrashOf(&list[i]) != nil {
				return true
			}
		}
	}
	return false
}

// ImageReasons are those with which a kubelet waits for an image.
var ImageReasons = []string{
	"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError", "RegistryUnavailable", "SignatureValidationFailed",
}

// ContainerWithoutImage returns the name of the first container whose image cannot be pulled, or "". The Pod may be nil.
func ContainerWithoutImage(pod *corev1.Pod) string {
	if pod == nil {
		return ""
	}
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	for i := range statuses {
		waiting := statuses[i].State.Waiting
		if waiting != nil && slices.Contains(ImageReasons, waiting.Reason) {
			return statuses[i].Name
		}
	}
	return ""
}

// CannotStart reports whether a container of the Pod crashes, or has no image. The Pod may be nil.
func CannotStart(pod *corev1.Pod) bool {
	return pod != nil && (HasCrashingContainer(pod) || ContainerWithoutImage(pod) != "")
}

// HasStarted reports whether a container of the Pod runs or has run, other than an init container. The Pod may be nil.
func HasStarted(pod *corev1.Pod) bool {
	hasStarted := func(s corev1.ContainerStatus) bool {
		return s.State.Running != nil || s.State.Terminated != nil || s.RestartCount > 0
	}
	return pod != nil && slices.ContainsFunc(pod.Status.ContainerStatuses, hasStarted)
}

// MayHaveBeenReady is false for a Pod that is nil, or is known to have never been Ready. The kubelet sets startTime with the first
// condition Ready, and changes the time of that condition only with its status (updateStatusInternal in its status manager).
func MayHaveBeenReady(pod *corev1.Pod) bool {
	if !HasStarted(pod) {
		return false
	}
	ready := PodCondition(pod, corev1.PodReady)
	start := pod.Status.StartTime
	return ready == nil || start == nil || ready.Status == corev1.ConditionTrue || start.Before(&ready.LastTransitionTime)
}

// StartsNormally reports whether nothing is known to keep a new Pod from becoming Ready. The Pod is nil until it is created.
func StartsNormally(pod *corev1.Pod) bool {
	if pod == nil {
		return true
	}
	unschedulable := ConditionIs(pod, corev1.PodScheduled, corev1.ConditionFalse)
	if unschedulable || pod.DeletionTimestamp != nil || Terminal(pod) || HasCrashingContainer(pod) {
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
