package statefulpod

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/inplace"
)

// Owned says whether the Pod belongs to this very StatefulPod, not to a predecessor of the same name. A nil Pod does
// not. A guarded Pod has another owner, and counts once the guard has labeled it.
func Owned(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	if pod != nil && spod.Spec.Guarded {
		return pod.Labels[v1alpha1.LabelGuard] != "" && pod.Labels[v1alpha1.LabelSet] == spod.Spec.Set
	}
	return pod != nil && metav1.IsControlledBy(pod, spod)
}

// Own is the grant for the StatefulPod's own Pod and claims, or nil. A grant that only locks the index for a swap's
// replacement does not count.
func Own(spod *v1alpha1.StatefulPod) *v1alpha1.Grant {
	if g := spod.Spec.Grant; g != nil && g.Replacement == "" {
		return g
	}
	return nil
}

// Open says whether the StatefulPod's grant is not finished: it is in flight, or waits to be acted on. One that only
// locks the index is open until it is taken back.
func Open(spod *v1alpha1.StatefulPod) bool {
	g := spod.Spec.Grant
	return g != nil && spod.Status.Finished != g.Decision
}

// Evidence of what became of a grant.
type Evidence string

// Evidence, from the Pod as seen and the recorded status.
const (
	// NotActed: the pod is as it was when the grant was made.
	NotActed Evidence = "NotActed"
	// Acted: the API server accepted what the grant allows, or the pod went by itself, which is the same to everybody.
	Acted Evidence = "Acted"
	// Changed: another pod than the one evaluated stands in its place, not at what was approved. The grant is void.
	Changed Evidence = "Changed"
)

// EvidenceOf tells what became of the StatefulPod's grant; pod is the owned Pod or nil. Without a grant of its own, or
// with a finished one, it is Acted.
func EvidenceOf(spod *v1alpha1.StatefulPod, pod *corev1.Pod) Evidence {
	g := Own(spod)
	if g == nil || spod.Status.Finished == g.Decision {
		return Acted
	}
	switch g.Stage {
	case v1alpha1.StageAdd:
		return when(spod.Status.Acted == g.Decision || pod != nil && !lostBefore(spod, pod))
	case v1alpha1.StageRelease:
		// What is left of claims says nothing: the last one to go may take long, and another may be of the same name.
		return when(spod.Status.Acted == g.Decision)
	}
	switch {
	case pod == nil:
		return Acted
	case string(pod.UID) == g.PodUID:
		return when(pod.DeletionTimestamp != nil || changedAsGranted(spod, pod))
	case g.Stage != v1alpha1.StageDrain && spod.Spec.State == v1alpha1.Running && AtApproved(spod, pod):
		return Acted
	}
	return Changed
}

func when(acted bool) Evidence {
	if acted {
		return Acted
	}
	return NotActed
}

// changedAsGranted says whether the Pod that was evaluated carries the marks of what the grant changes on it.
func changedAsGranted(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	switch spod.Spec.Grant.Stage {
	case v1alpha1.StageDrain:
		return podConditionIs(pod, v1alpha1.GateInService, corev1.ConditionFalse)
	case v1alpha1.StageUpdate:
		return AtApproved(spod, pod)
	}
	return false
}

// lostBefore says whether the Pod is what is left of the one whose loss the add stage makes good.
func lostBefore(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	return string(pod.UID) == spod.Status.PodUID && (pod.DeletionTimestamp != nil || Terminal(pod))
}

// Removing says whether the grant costs availability: it takes a pod away, out of service, or restarts it.
func Removing(g *v1alpha1.Grant) bool {
	return g != nil && (g.Stage == v1alpha1.StageRemove || g.Stage == v1alpha1.StageUpdate || g.Stage == v1alpha1.StageDrain)
}

// Updates says whether an open grant changes this very Pod in place, and it has not become what is approved.
func Updates(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	g := inHand(spod)
	return g != nil && g.Stage == v1alpha1.StageUpdate && pod != nil && string(pod.UID) == g.PodUID && !AtApproved(spod, pod)
}

// DeletesClaims says whether an open grant deletes the StatefulPod's claims.
func DeletesClaims(spod *v1alpha1.StatefulPod) bool {
	g := inHand(spod)
	return g != nil && g.Stage == v1alpha1.StageRelease
}

// Gated says whether the Pod can be taken out of service before it is stopped. One that was made before its set asked for
// that can not: a drain stage would change nothing for its clients.
func Gated(pod *corev1.Pod) bool {
	return pod != nil && slices.ContainsFunc(pod.Spec.ReadinessGates, func(g corev1.PodReadinessGate) bool {
		return g.ConditionType == v1alpha1.GateInService
	})
}

// AtApproved says whether the Pod was made from what the StatefulPod's spec approves.
func AtApproved(spod *v1alpha1.StatefulPod, pod *corev1.Pod) bool {
	return madeFrom(pod, spod.Spec.Revision, spod.Spec.Restart)
}

func madeFrom(pod *corev1.Pod, revision, restart string) bool {
	return pod.Labels[v1alpha1.LabelRevision] == revision && pod.Labels[v1alpha1.LabelRestart] == restart
}

// Availability of one StatefulPod.
type Availability struct {
	Available bool
	// Ready: it is available, or will be once it has been ready for long enough.
	Ready bool
	// Message says why not.
	Message string
	// In is when it will be available if nothing happens; zero when that is not known.
	In time.Duration
}

// AvailabilityOf evaluates the owned Pod, or nil: not terminating, made from the revision of the last acted grant, seen
// in its present form by its node, and Ready for minReadySeconds.
func AvailabilityOf(spod *v1alpha1.StatefulPod, pod *corev1.Pod, now time.Time) Availability {
	revision, restart, state := inEffect(spod, pod)
	switch {
	case state == v1alpha1.Stopped:
		return unavailable("stopped as approved")
	case pod == nil:
		return unavailable("its Pod does not exist")
	case pod.DeletionTimestamp != nil:
		return unavailable("its Pod terminates")
	case !madeFrom(pod, revision, restart):
		return unavailable(fmt.Sprintf("its Pod runs revision %s, approved is %s", pod.Labels[v1alpha1.LabelRevision], revision))
	case pod.Status.ObservedGeneration != 0 && pod.Status.ObservedGeneration < pod.Generation:
		return unavailable("its node has not taken up the Pod's last change")
	}
	if why, in := behind(spod, pod, now); why != "" {
		return Availability{Message: why, In: in}
	}
	ready := PodCondition(pod, corev1.PodReady)
	if ready == nil || ready.Status != corev1.ConditionTrue {
		if outOfService(pod) {
			return unavailable("out of service as approved")
		}
		return unavailable(notReady(pod, ready))
	}
	wait := time.Duration(spod.Spec.MinReadySeconds) * time.Second
	if left := ready.LastTransitionTime.Add(wait).Sub(now); wait > 0 && left > 0 {
		return Availability{Ready: true, Message: fmt.Sprintf("ready, and available once it is for %s", wait), In: left}
	}
	return Availability{Available: true, Ready: true}
}

// behind says what of an update in place the Pod's node has not carried out while the grant is open; empty when nothing. A
// container runs on with its old image until then, and goes down after.
func behind(spod *v1alpha1.StatefulPod, pod *corev1.Pod, now time.Time) (why string, in time.Duration) {
	if g := inHand(spod); g == nil || g.Stage != v1alpha1.StageUpdate || g.PodUID != string(pod.UID) || !AtApproved(spod, pod) {
		return "", 0
	}
	return inplace.Behind(pod, now)
}

func unavailable(message string) Availability { return Availability{Message: message} }

// inEffect is the approved state, leaving out a grant that was not acted on yet.
func inEffect(spod *v1alpha1.StatefulPod, pod *corev1.Pod) (revision, restart string, state v1alpha1.ApprovedState) {
	s := &spod.Spec
	if g := Own(spod); g != nil && g.Previous != nil && EvidenceOf(spod, pod) != Acted {
		return g.Previous.Revision, g.Previous.Restart, g.Previous.State
	}
	return s.Revision, s.Restart, s.State
}

// PodCondition is the Pod's condition of that type; nil when it has none.
func PodCondition(pod *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if pod.Status.Conditions[i].Type == kind {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

func podConditionIs(pod *corev1.Pod, kind corev1.PodConditionType, want corev1.ConditionStatus) bool {
	c := PodCondition(pod, kind)
	return c != nil && c.Status == want
}

// outOfService says whether the gate alone keeps the Pod from being Ready.
func outOfService(pod *corev1.Pod) bool {
	return Gated(pod) && podConditionIs(pod, v1alpha1.GateInService, corev1.ConditionFalse) &&
		podConditionIs(pod, corev1.ContainersReady, corev1.ConditionTrue)
}

// Ready says whether the Pod reports itself Ready and is not terminating.
func Ready(pod *corev1.Pod) bool {
	return pod != nil && pod.DeletionTimestamp == nil && ReportsReady(pod)
}

// ReportsReady says whether the Pod's condition Ready is true. A terminating Pod may still report that.
func ReportsReady(pod *corev1.Pod) bool {
	return podConditionIs(pod, corev1.PodReady, corev1.ConditionTrue)
}

// notReady finds the most telling reason in a Pod's status.
func notReady(pod *corev1.Pod, ready *corev1.PodCondition) string {
	if Terminal(pod) {
		return "its Pod has ended: " + EndOf(pod)
	}
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range list {
			w := list[i].State.Waiting
			switch {
			case w == nil, w.Reason == "", w.Reason == "PodInitializing":
			case w.Reason == "CrashLoopBackOff":
				// Its message counts the seconds of the back-off, which would be a write each time.
				return fmt.Sprintf("container %s: %s", list[i].Name, w.Reason)
			default:
				return fmt.Sprintf("container %s: %s", list[i].Name, reasonText(w.Reason, w.Message))
			}
		}
	}
	if c := PodCondition(pod, corev1.PodScheduled); c != nil && c.Status == corev1.ConditionFalse {
		return "not scheduled: " + reasonText(c.Reason, c.Message)
	}
	if ready != nil && ready.Reason != "" {
		return "not ready: " + reasonText(ready.Reason, ready.Message)
	}
	if pod.Status.Phase != "" && pod.Status.Phase != corev1.PodRunning {
		return "its Pod is " + string(pod.Status.Phase)
	}
	return "its Pod is not ready"
}

func reasonText(reason, message string) string {
	if message == "" {
		return reason
	}
	return reason + ": " + message
}

// Terminal says whether the Pod has ended for good and runs nothing anymore, as after an eviction by its node.
func Terminal(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// bySIGTERM is the exit code of a process that ended because it was asked to, and left the signal to the system. Java and etcd do.
const bySIGTERM = 128 + 15

// CrashOf is how the container last ended, if it does not get up again; nil otherwise. One that ended well, or as it was asked to, has crashed
// only if that happens over and over.
func CrashOf(s *corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	ended := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
	if s.Ready || ended == nil {
		return nil
	}
	well := ended.ExitCode == 0 || ended.ExitCode == bySIGTERM
	if well && (s.State.Waiting == nil || s.State.Waiting.Reason != "CrashLoopBackOff") {
		return nil
	}
	return ended
}

// crashes says whether a container of the Pod does not get up.
func crashes(pod *corev1.Pod) bool {
	for _, list := range [][]corev1.ContainerStatus{pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses} {
		for i := range list {
			if CrashOf(&list[i]) != nil {
				return true
			}
		}
	}
	return false
}

// Newest maps each index to its StatefulPod with the highest replacement number.
func Newest(statefulPods []v1alpha1.StatefulPod) map[int32]*v1alpha1.StatefulPod {
	byIndex := make(map[int32]*v1alpha1.StatefulPod, len(statefulPods))
	for i := range statefulPods {
		p := &statefulPods[i]
		if old := byIndex[p.Spec.Index]; old == nil || old.Spec.Incarnation < p.Spec.Incarnation {
			byIndex[p.Spec.Index] = p
		}
	}
	return byIndex
}
