package statefulpod

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// firstPause and longestPause bound the time between the creation of a Pod that did not last and that of the next one. A Pod that
// lasted for longestPause has lasted.
const (
	firstPause   = 2 * time.Second
	longestPause = 5 * time.Minute
)

// clearEnded removes a Pod that has ended for good, to be made again. The first one in a row is made again at once, every further one after
// twice the pause: a node may refuse each Pod as soon as it comes. Until then the Pod stays, for people to look at.
func clearEnded(in Input, p *Plan) {
	before := endedBefore(in)
	next := in.Pod.CreationTimestamp.Add(pauseAfter(before))
	left := next.Sub(in.Now)
	if before == 0 || left <= 0 {
		p.Verb = ClearPod
		return
	}
	p.Wait = fmt.Sprintf("%d Pods in a row have ended, the next one is created at %s: %s",
		before+1, next.UTC().Format("15:04:05 MST"), EndOf(in.Pod))
	wake(p, left)
}

// endedBefore counts the Pods in a row that ended before this one. What was approved since they did starts anew.
func endedBefore(in Input) int32 {
	last, g := in.StatefulPod.Status.Ended, inHand(in.StatefulPod)
	switch {
	case last == nil, g != nil && in.StatefulPod.Status.Acted != g.Decision:
		return 0
	case last.LastUID == string(in.Pod.UID):
		return last.Times - 1
	case !in.Now.Before(in.Pod.CreationTimestamp.Add(longestPause)):
		return 0
	}
	return last.Times
}

func pauseAfter(ended int32) time.Duration {
	return min(firstPause<<min(max(0, ended-1), 10), longestPause)
}

// setEnded records how many Pods in a row did not last. It is in the status, so that whoever leads next goes on with the pauses.
func setEnded(in Input, p *Plan, a Availability, next *v1alpha1.StatefulPodStatus) {
	if next.Acted != in.StatefulPod.Status.Acted {
		next.Ended = nil
	}
	pod := ownPod(in)
	switch {
	case pod == nil:
	case Terminal(pod) && in.StatefulPod.Spec.State == v1alpha1.Running:
		next.Ended = &v1alpha1.EndedPods{Times: endedBefore(in) + 1, LastUID: string(pod.UID), Reason: EndOf(pod)}
	case next.Ended != nil && a.Available:
		left := pod.CreationTimestamp.Add(longestPause).Sub(in.Now)
		if left <= 0 {
			next.Ended = nil
		}
		wake(p, left)
	}
}

// EndOf says why a Pod has ended for good: in its node's words, or how its containers did.
func EndOf(pod *corev1.Pod) string {
	if pod.Status.Reason != "" {
		return reasonText(pod.Status.Reason, pod.Status.Message)
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range list {
			if ended := list[i].State.Terminated; ended != nil {
				return fmt.Sprintf("container %s: exit code %d %s", list[i].Name, ended.ExitCode, reasonText(ended.Reason, ended.Message))
			}
		}
	}
	return "no reason is given; it is " + string(pod.Status.Phase)
}
