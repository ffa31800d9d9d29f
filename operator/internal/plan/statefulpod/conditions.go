package statefulpod

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Reasons of the conditions.
const (
	reasonAvailable       = "Available"
	reasonUnavailable     = "Unavailable"
	reasonCrashes         = "Crashes"
	reasonRemoved         = "RemovedByOthers"
	reasonAwaitsApproval  = "AwaitsApproval"
	reasonBack            = "PodExists"
	reasonRefused         = "Refused"
	reasonClaimsReady     = "AllExist"
	reasonClaimsWait      = "Waiting"
	reasonClaimsGrow      = "Growing"
	reasonPastGracePeriod = "PastGracePeriod"
)

// facts are conditions as they are set: the time of a transition is the observation's, not the library's clock.
type facts struct {
	in   Input
	next *v1alpha1.StatefulPodStatus
}

func (f facts) set(kind string, yes bool, reason, text string) {
	status := metav1.ConditionFalse
	if yes {
		status = metav1.ConditionTrue
	}
	meta.SetStatusCondition(&f.next.Conditions, metav1.Condition{
		Type: kind, Status: status, Reason: reason, Message: text,
		ObservedGeneration: f.next.ObservedGeneration, LastTransitionTime: metav1.NewTime(f.in.Now.Truncate(time.Second)),
	})
}

func setConditions(in Input, p *Plan, pod *corev1.Pod, a Availability, next *v1alpha1.StatefulPodStatus) {
	f := facts{in, next}
	switch {
	case a.Available:
		f.set(v1alpha1.ConditionAvailable, true, reasonAvailable, "")
	case pod != nil && crashes(pod):
		f.set(v1alpha1.ConditionAvailable, false, reasonCrashes, a.Message)
	default:
		f.set(v1alpha1.ConditionAvailable, false, reasonUnavailable, a.Message)
	}
	f.claims()
	f.lost(pod, a)
	f.terminating(p, pod)
	if in.LastError != "" {
		f.set(v1alpha1.ConditionPodAccepted, false, reasonRefused, in.LastError)
	} else {
		meta.RemoveStatusCondition(&next.Conditions, v1alpha1.ConditionPodAccepted)
	}
}

func (f facts) claims() {
	if len(f.in.StatefulPod.Spec.Claims) == 0 {
		return
	}
	switch c := toClaims(f.in); {
	case len(c.missing) > 0, c.waits != "":
		f.set(v1alpha1.ConditionClaimsReady, false, reasonClaimsWait, c.waits)
	case c.growing != "":
		f.set(v1alpha1.ConditionClaimsReady, false, reasonClaimsGrow, c.growing)
	default:
		f.set(v1alpha1.ConditionClaimsReady, true, reasonClaimsReady, "")
	}
}

// NeedsToRejoin says whether the Pod crashes after its application was asked to deregister it.
func NeedsToRejoin(spod *v1alpha1.StatefulPod) bool {
	c := meta.FindStatusCondition(spod.Status.Conditions, v1alpha1.ConditionAvailable)
	return spod.Spec.AskedToLeave != "" && spod.Spec.State == v1alpha1.Running && c != nil && c.Reason == reasonCrashes
}

// TerminatingClaims is the status message about claims that are being deleted; empty when there are none. Their data is
// lost when the Pod stops.
func TerminatingClaims(spod *v1alpha1.StatefulPod) string {
	c := meta.FindStatusCondition(spod.Status.Conditions, v1alpha1.ConditionClaimsReady)
	if c == nil || c.Status == metav1.ConditionTrue || c.Reason != reasonClaimsWait {
		return ""
	}
	return c.Message
}

// lost sets the condition PodLost: the Pod is going or gone without an approval. If restoring needs an approval, this
// condition triggers the Operation. It is then True from when the Pod is gone until there is a new one.
func (f facts) lost(pod *corev1.Pod, a Availability) {
	now := f.in
	now.StatefulPod = &v1alpha1.StatefulPod{Spec: f.in.StatefulPod.Spec, Status: *f.next} // a grant that has just finished explains nothing
	cause, asks := lossOf(now, pod), awaitsApproval(now.StatefulPod)
	known := meta.FindStatusCondition(f.next.Conditions, v1alpha1.ConditionPodLost)
	switch {
	case cause != "" && asks:
		f.set(v1alpha1.ConditionPodLost, true, reasonAwaitsApproval, cause+"; it is recreated once that is approved (spec.restore of its set)")
	case cause != "":
		f.set(v1alpha1.ConditionPodLost, true, reasonRemoved, cause)
	case known != nil && (a.Available || f.in.StatefulPod.Spec.RestoreNeedsApproval && pod != nil):
		f.set(v1alpha1.ConditionPodLost, false, reasonBack, "")
	}
}

// lossOf says what became of the Pod with the recorded UID, if nobody was allowed to take it; empty when it was not lost.
func lossOf(in Input, pod *corev1.Pod) string {
	uid := in.StatefulPod.Status.PodUID
	switch {
	case in.StatefulPod.Spec.State != v1alpha1.Running, allowed(in.StatefulPod, uid):
		return ""
	case awaitsApproval(in.StatefulPod):
		if pod == nil {
			return "the Pod is gone" // whether or not anybody noted that there was one
		}
		return ""
	case uid == "":
		return ""
	case pod == nil:
		return "the Pod is gone, removed by somebody else"
	case in.NodeGone:
		return fmt.Sprintf("the Pod is lost with its node %s", pod.Spec.NodeName)
	case pod.DeletionTimestamp != nil, Terminal(pod):
		return "the Pod was stopped by somebody else" + why(pod)
	}
	return ""
}

// allowed says whether an open grant takes this very Pod away, or took it.
func allowed(spod *v1alpha1.StatefulPod, uid string) bool {
	g := inHand(spod)
	return Removing(g) && g.Stage != v1alpha1.StageDrain && g.PodUID == uid
}

func why(pod *corev1.Pod) string {
	if c := PodCondition(pod, corev1.DisruptionTarget); c != nil && c.Status == corev1.ConditionTrue {
		return ": " + reasonText(c.Reason, c.Message)
	}
	if pod.Status.Reason != "" {
		return ": " + reasonText(pod.Status.Reason, pod.Status.Message)
	}
	return ""
}

// terminating tells of a Pod that should have been gone and is not: since when, and what holds it. It is looked at again
// when its grace period runs out.
func (f facts) terminating(p *Plan, pod *corev1.Pod) {
	if pod == nil || pod.DeletionTimestamp == nil {
		meta.RemoveStatusCondition(&f.next.Conditions, v1alpha1.ConditionTerminating)
		return
	}
	if left := pod.DeletionTimestamp.Add(patience).Sub(f.in.Now); left > 0 {
		wake(p, left)
		return
	}
	f.set(v1alpha1.ConditionTerminating, true, reasonPastGracePeriod, fmt.Sprintf("the Pod should have been gone by %s, after a grace period of %s: %s",
		pod.DeletionTimestamp.UTC().Format("2006-01-02 15:04:05 MST"), graceOf(pod), heldBy(pod)))
}

// heldBy says what keeps a Pod that should be gone, and what would end that.
func heldBy(pod *corev1.Pod) string {
	var running []string
	for i := range pod.Status.ContainerStatuses {
		if s := &pod.Status.ContainerStatuses[i]; s.State.Running != nil {
			running = append(running, s.Name)
		}
	}
	const proof = "nothing is forced without proof that its node runs nothing anymore: delete the Node, or taint it " +
		corev1.TaintNodeOutOfService + ", if it is gone for good"
	switch {
	case len(pod.Finalizers) > 0 && len(running) == 0:
		return fmt.Sprintf("finalizers %s hold it; whoever set them has to remove them", strings.Join(pod.Finalizers, ", "))
	case len(running) > 0:
		return fmt.Sprintf("container %s or its preStop hook still runs, as far as node %s says; %s", strings.Join(running, ", "), pod.Spec.NodeName, proof)
	}
	return fmt.Sprintf("node %s has not confirmed that it is gone; %s", pod.Spec.NodeName, proof)
}
