package inplace

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

const (
	// verdictTimeout is how long a node may stay silent, have no room for larger containers, or fail to resize them, before the change
	// counts as impossible there. Nothing else can be done to the pod meanwhile.
	verdictTimeout = time.Minute
	// resizeTimeout is how long a resize may be in progress, on top of the grace period of a container that has to restart for it.
	resizeTimeout     = 5 * time.Minute
	nodeSilentMessage = "its node has not reported whether it can resize the containers"
)

// resizeVerdict returns Wait or Refuse for a requested resize, or the zero Step if there is nothing to wait for. The kubelet reports
// a resize in two conditions (KEP 1287), which it removes once the resize is done:
//
//	PodResizePending     Infeasible  impossible on this node; the kubelet does not retry
//	                     Deferred    not possible now; an unknown reason is treated the same
//	PodResizeInProgress  Error       the kubelet retries, forever if a limit is below what a container uses
//	                     (none)      the resize is under way, perhaps by a restart of the container
func resizeVerdict(pod *corev1.Pod, now time.Time) Step {
	pending := trueCondition(pod, corev1.PodResizePending)
	progress := trueCondition(pod, corev1.PodResizeInProgress)
	// A condition may be true since an earlier resize.
	since := func(c *corev1.PodCondition) time.Time {
		if asked := LastChangeTime(pod); asked.After(c.LastTransitionTime.Time) {
			return asked
		}
		return c.LastTransitionTime.Time
	}
	switch {
	case nodeLagsGeneration(pod):
		return waitOrRefuse(nodeSilentMessage, LastChangeTime(pod), verdictTimeout, now)
	case pending != nil:
		why := "its node cannot resize the containers: " + conditionText(pending)
		if pending.Reason == corev1.PodReasonInfeasible {
			return Step{Kind: Refuse, Why: why}
		}
		return waitOrRefuse(why, since(pending), verdictTimeout, now)
	case progress != nil && progress.Reason == corev1.PodReasonError:
		return waitOrRefuse("its node fails to resize the containers: "+conditionText(progress), since(progress), verdictTimeout, now)
	case progress != nil:
		return waitOrRefuse("its containers are being resized", since(progress), resizeTimeout+gracePeriod(pod), now)
	case !nodeHasReportedResize(pod):
		// Before Kubernetes 1.34 a Pod does not say which change its node has seen.
		if s := waitOrRefuse(nodeSilentMessage, LastChangeTime(pod), verdictTimeout, now); s.Kind == Wait {
			return s
		}
	}
	return Step{}
}

// gracePeriod returns how long a container may take to terminate.
func gracePeriod(pod *corev1.Pod) time.Duration {
	return time.Duration(ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0)) * time.Second
}

func conditionText(c *corev1.PodCondition) string { return fmt.Sprintf("%s: %s", c.Reason, c.Message) }

func waitOrRefuse(why string, since time.Time, within time.Duration, now time.Time) Step {
	if left := since.Add(within).Sub(now); left > 0 {
		return Step{Kind: Wait, Why: why, In: left}
	}
	return Step{Kind: Refuse, Why: why}
}

// nodeLagsGeneration reports whether the node has not observed the Pod's last change. It is false for a node that reports no generation.
func nodeLagsGeneration(pod *corev1.Pod) bool {
	return pod.Status.ObservedGeneration != 0 && pod.Status.ObservedGeneration < pod.Generation
}

// nodeHasReportedResize reports whether the node has acknowledged the resize: by its observed generation, or by the containers' resources
// in the status. It is also true for a node that reports neither, because there is nothing to wait for.
func nodeHasReportedResize(pod *corev1.Pod) bool {
	if pod.Status.ObservedGeneration != 0 {
		return true
	}
	r := recordOf(pod)
	for i := range r.Containers {
		container := containerOf(&pod.Spec, r.Containers[i].Name)
		status := statusOf(pod, r.Containers[i].Name)
		if r.Containers[i].Resources == nil || container == nil || status == nil || status.Resources == nil {
			continue
		}
		for _, name := range resizable {
			if resourceDiffers(&container.Resources, status.Resources, name) {
				return false
			}
		}
	}
	return true
}

// trueCondition returns the Pod's condition if its status is True, and nil otherwise.
func trueCondition(pod *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == kind && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return nil
}
