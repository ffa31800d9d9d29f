package maintenance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/workload"
	"assent.dev/assent/operator/internal/plan/statefulpod"
)

// NodeView is a Node with our objects on it. The planner does not change it.
type NodeView struct {
	Node *corev1.Node
	// Pods of ours that are bound to the node.
	Pods []corev1.Pod
	// StatefulPods that are or were last on it.
	StatefulPods []v1alpha1.StatefulPod
	// Rebuilding are the StatefulPods whose old volumes are on it, wherever their Pods are by now.
	Rebuilding []v1alpha1.StatefulPod
	// Operations that are about it, whether or not they have ended.
	Operations []v1alpha1.Operation
	Now        time.Time
}

// NeedsAnswer reports whether the Node is marked, or was marked and its answer is not Returned yet.
func NeedsAnswer(n *corev1.Node) bool {
	if MarkOf(n) != nil {
		return true
	}
	a := AnswerOf(n)
	return a != nil && a.State != Returned
}

// ToAnswer returns the answer that the Node should carry, and whether it has to be written. There is none for a Node that nobody marked.
func ToAnswer(h NodeView) (Answer, bool) {
	if !NeedsAnswer(h.Node) {
		return Answer{}, false
	}
	before := AnswerOf(h.Node)
	var next Answer
	if mark := MarkOf(h.Node); mark != nil {
		next = h.answerWhileMarked(mark)
		next.RequestID = mark.RequestID
	} else {
		next = h.answerAfterMark()
		next.RequestID = cmp.Or(h.Node.Annotations[v1alpha1.AnnotationMaintenanceID], before.RequestID)
	}
	if next.SameAs(before) || onlyCountsDown(before, next, h.Now) {
		return *before, false
	}
	next.Since = metav1.NewTime(h.Now.UTC().Truncate(time.Second))
	return next, true
}

// countInterval is the least time between two answers that only count the pods that are on their way.
const countInterval = 10 * time.Second

// onlyCountsDown reports whether the next answer differs from a recent one only by fewer pods, while none of them is held.
// before may be nil.
func onlyCountsDown(before *Answer, next Answer, now time.Time) bool {
	if before == nil || next.Pods >= before.Pods || !now.Before(before.Since.Add(countInterval)) {
		return false
	}
	onTheirWay := next.Code() == acmrequest.CodeMaintenanceUnderway || next.Code() == acmrequest.CodeMaintenanceReturning
	next.Pods = before.Pods
	return onTheirWay && !next.ByPolicy && next.SameAs(before)
}

// answerWhileMarked returns the answer for a Node that has a mark.
func (h *NodeView) answerWhileMarked(mark *Mark) Answer {
	remaining := h.remainingPods(mark.Mode == Permanent)
	a := Answer{State: Waiting, Pods: len(remaining)}
	denied, others := h.firstReasons(remaining)
	cannotLeave, notClosed := h.guardedPodReasons(mark)
	canceled, rebuilding := h.keptForRebuild()
	denied = cmp.Or(denied, cannotLeave, canceled)
	others = cmp.Or(others, rebuilding, notClosed)
	switch {
	case mark.Mode == "":
		a.State = Denied
		a.Reason = formatReason(acmrequest.CodeMaintenanceInvalid, mark.Problem)
	case denied != "":
		a.State = Denied
		a.Reason = denied
	case len(remaining) > 0 && mark.Problem != "":
		a.Reason = formatReason(acmrequest.CodeMaintenanceInvalid, mark.Problem)
	case len(remaining) > 0 && mark.Mode == Permanent && isUnreachable(h.Node) && !Lost(h.Node):
		a.Reason = formatReason(acmrequest.CodeNodeUnproven, fmt.Sprintf("%s: may still be running on the unreachable node %s; if the machine is off for good, delete the Node, or taint it %s",
			lowestName(remaining), h.Node.Name, corev1.TaintNodeOutOfService))
	case len(remaining) > 0 && others != "":
		a.Reason = others
	case len(remaining) > 0:
		a.Reason = formatReason(acmrequest.CodeNotAsked, lowestName(remaining)+": no Operation has been created to move it yet")
	case !isClosed(h.Node) && !Lost(h.Node):
		a.Reason = formatReason(acmrequest.CodeMaintenanceSchedulable, "no pod that Assent protects is on the node, but new ones can still be scheduled there; "+
			"cordon the node, or make the mark a taint: "+v1alpha1.AnnotationMaintenance+"="+mark.Mode+":NoSchedule")
	default:
		a.State = Clear
	}
	a.ByPolicy = slices.ContainsFunc(h.openInstances(), func(l openInstance) bool {
		return len(l.status.Reasons) > 0 && acmrequest.ByPolicy(l.status.Reasons[0]) && waitreason.ForNode(l.op, l.status) == a.Reason
	})
	return a
}

// guardedPodReasons returns why a guarded pod can never leave the node, and why one does not leave yet. Either may be empty.
func (h *NodeView) guardedPodReasons(mark *Mark) (denied, notClosed string) {
	bound := map[string]bool{}
	ownerless := map[string]bool{}
	all := map[string]bool{}
	for i := range h.StatefulPods {
		s := &h.StatefulPods[i]
		if !workload.OfPod(s).Creates() {
			all[s.Namespace+"/"+s.Name] = true
		}
		if needsSwap(s, mark) {
			bound[s.Namespace+"/"+s.Name] = true
		}
	}
	if len(bound) > 0 {
		denied = formatReason(acmrequest.CodeMaintenanceInvalid, lowestName(bound)+": its volumes are on this node, and a guarded pod cannot be swapped; "+
			"move its data yourself, or run kubectl assent take-over on its StatefulSet")
	}
	for i := range h.Pods {
		if pod := &h.Pods[i]; Ownerless(pod) && !statefulpod.Terminal(pod) {
			ownerless[pod.Namespace+"/"+pod.Name] = true
		}
	}
	if len(ownerless) > 0 {
		denied = cmp.Or(denied, formatReason(acmrequest.CodeMaintenanceInvalid, lowestName(ownerless)+": it has no owner that would recreate it, so a mark does not move it; "+
			"move it yourself, or run kubectl drain --force"))
	}
	switch {
	case len(all) == 0:
	case !isClosed(h.Node):
		notClosed = formatReason(acmrequest.CodeMaintenanceSchedulable, lowestName(all)+": its controller might put it back here; cordon the node")
	default:
		notClosed = formatReason(acmrequest.CodeNotAsked, lowestName(all)+": no Operation has been created to move it yet. None will be if the pod tolerates "+
			"the cordon and the node's taints, since it would come straight back: add a NoSchedule taint that it does not tolerate, or narrow its tolerations")
	}
	return denied, notClosed
}

// answerAfterMark returns the answer for a Node whose mark was removed: Returned once all pods are back.
func (h *NodeView) answerAfterMark() Answer {
	notBack := map[string]bool{}
	for i := range h.StatefulPods {
		s := &h.StatefulPods[i]
		g := s.Spec.Grant
		if statefulpod.HasOpenGrant(s) && (g.Type == v1alpha1.Disrupt || g.Type == v1alpha1.SwapPods) {
			notBack[s.Namespace+"/"+s.Name] = true
		}
	}
	for _, l := range h.openInstances() {
		notBack[l.podKey()] = true
	}
	if len(notBack) == 0 {
		return Answer{State: Returned}
	}
	return Answer{State: Waiting, Pods: len(notBack), Reason: formatReason(acmrequest.CodeMaintenanceReturning, lowestName(notBack)+": is not back yet")}
}

// remainingPods returns the pods that keep the node from being clear, as namespace/name. Those are the Pods that run there. With a permanent
// mark, they are also the StatefulPods with data left there, and those whose move has not ended.
func (h *NodeView) remainingPods(permanent bool) map[string]bool {
	remaining := map[string]bool{}
	for i := range h.Pods {
		if p := &h.Pods[i]; p.Spec.NodeName == h.Node.Name && !statefulpod.Terminal(p) {
			remaining[p.Namespace+"/"+p.Name] = true
		}
	}
	if !permanent {
		return remaining
	}
	// A guarded pod on a local disk runs nowhere else, so the node is clear of it once it has stopped.
	onlyStops := map[string]bool{}
	for i := range h.StatefulPods {
		s := &h.StatefulPods[i]
		if CannotSwap(s) {
			onlyStops[s.Namespace+"/"+s.Name] = true
		} else {
			remaining[s.Namespace+"/"+s.Name] = true
		}
	}
	for _, l := range h.openInstances() {
		if !onlyStops[l.podKey()] {
			remaining[l.podKey()] = true
		}
	}
	for i := range h.Rebuilding {
		remaining[h.Rebuilding[i].Namespace+"/"+h.Rebuilding[i].Name] = true
	}
	return remaining
}

// openInstance is one pod's instance in an Operation that is about the node. It has not ended.
type openInstance struct {
	op     *v1alpha1.Operation
	status *v1alpha1.InstanceStatus
}

func (l openInstance) podKey() string { return l.op.Namespace + "/" + l.status.Pod }

// openInstances returns the open instances of the node's disruptions and swaps, sorted by Operation and index.
func (h *NodeView) openInstances() []openInstance {
	var list []openInstance
	for o := range h.Operations {
		op := &h.Operations[o]
		movesPods := op.Spec.Type == v1alpha1.Disrupt || op.Spec.Type == v1alpha1.SwapPods
		if op.Spec.Target.Node != h.Node.Name || !movesPods {
			continue
		}
		for i := range op.Spec.Instances {
			s := statusOf(op, &op.Spec.Instances[i])
			if !s.State.Ended() {
				list = append(list, openInstance{op, s})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b openInstance) int {
		return cmp.Or(strings.Compare(a.op.Namespace, b.op.Namespace), strings.Compare(a.op.Name, b.op.Name), cmp.Compare(a.status.Index, b.status.Index))
	})
	return list
}

// statusOf returns an instance's status, or the state Waiting if it has none yet.
func statusOf(op *v1alpha1.Operation, i *v1alpha1.OperationInstance) *v1alpha1.InstanceStatus {
	for s := range op.Status.Instances {
		if op.Status.Instances[s].Index == i.Index {
			return &op.Status.Instances[s]
		}
	}
	return &v1alpha1.InstanceStatus{Index: i.Index, Pod: i.Pod, State: v1alpha1.Waiting}
}

// firstReasons returns the first denial on the node, and the first other reason why a pod is still there. A step that is held
// goes before one that waits for the node's turn, and that before a step in flight.
func (h *NodeView) firstReasons(remaining map[string]bool) (denied, others string) {
	underway, inLine := "", ""
	for _, l := range h.openInstances() {
		r := waitreason.ForNode(l.op, l.status)
		switch {
		case !remaining[l.podKey()]:
		case l.status.State == v1alpha1.Denied:
			denied = cmp.Or(denied, r)
		case l.status.State.InFlight():
			underway = cmp.Or(underway, r)
		case len(l.status.Reasons) > 0 && slices.Contains([]string{acmrequest.CodeNodeTurn, acmrequest.CodeNodeOthers}, acmrequest.SystemCode(l.status.Reasons[0])):
			inLine = cmp.Or(inLine, r)
		default:
			others = cmp.Or(others, r)
		}
	}
	return denied, cmp.Or(others, inLine, underway)
}

func formatReason(code, text string) string { return code + ": " + text }

// lowestName returns the name that sorts first. names must not be empty.
func lowestName(names map[string]bool) string { return slices.Min(slices.Collect(maps.Keys(names))) }
