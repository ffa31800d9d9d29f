package inplace

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

const (
	// verdictWithin is how long a node may say nothing, have no room for larger containers, or fail to resize them, before the change
	// counts as impossible there. Nothing else can be done to the pod meanwhile.
	verdictWithin = time.Minute
	// carriedOutWithin is how long a resize may take that its node calls in progress, beside the time in which a container ends that has to
	// start anew for it.
	carriedOutWithin = 5 * time.Minute
	silent           = "its node has not said whether it can resize the containers"
)

// verdict is what the node says of a resize that was asked for: nothing to wait for, or a step to wait or to give up. The kubelet tells it
// in two conditions (KEP 1287), which are gone once all is as asked:
//
//	PodResizePending     Infeasible  never here, and it does not look again
//	                     Deferred    not now; nor is what a later version may call otherwise
//	PodResizeInProgress  Error       it tries again and again, for ever where a limit is below what a container uses
//	                     (none)      it is being done, perhaps by a restart of the container
func verdict(pod *corev1.Pod, now time.Time) Step {
	pending, progress := holds(pod, corev1.PodResizePending), holds(pod, corev1.PodResizeInProgress)
	// A condition may be true since an earlier resize.
	since := func(c *corev1.PodCondition) time.Time {
		if asked := Since(pod); asked.After(c.LastTransitionTime.Time) {
			return asked
		}
		return c.LastTransitionTime.Time
	}
	switch {
	case unseen(pod):
		return waitOrRefuse(silent, Since(pod), verdictWithin, now)
	case pending != nil:
		why := "its node cannot resize the containers: " + said(pending)
		if pending.Reason == corev1.PodReasonInfeasible {
			return Step{Kind: Refuse, Why: why}
		}
		return waitOrRefuse(why, since(pending), verdictWithin, now)
	case progress != nil && progress.Reason == corev1.PodReasonError:
		return waitOrRefuse("its node fails to resize the containers: "+said(progress), since(progress), verdictWithin, now)
	case progress != nil:
		return waitOrRefuse("its containers are being resized", since(progress), carriedOutWithin+gracePeriod(pod), now)
	case !told(pod):
		// Before Kubernetes 1.34 a Pod does not say which change its node has seen.
		if s := waitOrRefuse(silent, Since(pod), verdictWithin, now); s.Kind == Wait {
			return s
		}
	}
	return Step{}
}

// gracePeriod is how long a container may take to end.
func gracePeriod(pod *corev1.Pod) time.Duration {
	return time.Duration(ptr.Deref(pod.Spec.TerminationGracePeriodSeconds, 0)) * time.Second
}

func said(c *corev1.PodCondition) string { return fmt.Sprintf("%s: %s", c.Reason, c.Message) }

func waitOrRefuse(why string, since time.Time, within time.Duration, now time.Time) Step {
	if left := since.Add(within).Sub(now); left > 0 {
		return Step{Kind: Wait, Why: why, In: left}
	}
	return Step{Kind: Refuse, Why: why}
}

// unseen says whether the node has not taken up the Pod's last change; not every node tells.
func unseen(pod *corev1.Pod) bool {
	return pod.Status.ObservedGeneration != 0 && pod.Status.ObservedGeneration < pod.Generation
}

// told says whether the node has spoken of the resize: by the generation that it has seen, or by the resources that it gives the
// containers. One that tells of neither has nothing to say.
func told(pod *corev1.Pod) bool {
	if pod.Status.ObservedGeneration != 0 {
		return true
	}
	r := recordOf(pod)
	for i := range r.Containers {
		now, status := containerOf(&pod.Spec, r.Containers[i].Name), statusOf(pod, r.Containers[i].Name)
		if r.Containers[i].Resources == nil || now == nil || status == nil || status.Resources == nil {
			continue
		}
		for _, name := range resizable {
			if !same(now.Resources.Requests, status.Resources.Requests, name) || !same(now.Resources.Limits, status.Resources.Limits, name) {
				return false
			}
		}
	}
	return true
}

// holds is the Pod's condition while it is true, else nil.
func holds(pod *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if c := &pod.Status.Conditions[i]; c.Type == kind && c.Status == corev1.ConditionTrue {
			return c
		}
	}
	return nil
}
