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
	"assent.dev/assent/operator/internal/plan/explain"
	"assent.dev/assent/operator/internal/plan/question"
	"assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/plan/workload"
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

// Answers says whether there is somebody to answer: the Node is marked, or was and is not told yet that all is back.
func Answers(n *corev1.Node) bool {
	if MarkOf(n) != nil {
		return true
	}
	a := AnswerOf(n)
	return a != nil && a.State != Returned
}

// ToAnswer is the answer that the Node should carry, and whether that has to be written. There is none for a Node that
// nobody marked.
func ToAnswer(h NodeView) (Answer, bool) {
	if !Answers(h.Node) {
		return Answer{}, false
	}
	before := AnswerOf(h.Node)
	var next Answer
	if mark := MarkOf(h.Node); mark != nil {
		next = h.marked(mark)
		next.RequestID = mark.RequestID
	} else {
		next = h.unmarked()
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
	onTheirWay := next.Code() == question.CodeMaintenanceUnderway || next.Code() == question.CodeMaintenanceReturning
	next.Pods = before.Pods
	return onTheirWay && !next.ByPolicy && next.SameAs(before)
}

// marked answers a mark.
func (h *NodeView) marked(mark *Mark) Answer {
	left := h.left(mark.Mode == Permanent)
	a := Answer{State: Waiting, Pods: len(left)}
	denied, others := h.reasons(left)
	cannotLeave, notClosed := h.guarded(mark)
	canceled, rebuilding := h.keptForRebuild()
	denied = cmp.Or(denied, cannotLeave, canceled)
	others = cmp.Or(others, rebuilding, notClosed)
	switch {
	case mark.Mode == "":
		a.State, a.Reason = Denied, reason(question.CodeMaintenanceInvalid, mark.Problem)
	case denied != "":
		a.State, a.Reason = Denied, denied
	case len(left) > 0 && mark.Problem != "":
		a.Reason = reason(question.CodeMaintenanceInvalid, mark.Problem)
	case len(left) > 0 && mark.Mode == Permanent && unreachable(h.Node) && !Lost(h.Node):
		a.Reason = reason(question.CodeNodeUnproven, fmt.Sprintf("%s: may still run, though nobody hears of node %s; if that is off for good, delete the Node, or taint it %s",
			first(left), h.Node.Name, corev1.TaintNodeOutOfService))
	case len(left) > 0 && others != "":
		a.Reason = others
	case len(left) > 0:
		a.Reason = reason(question.CodeNotAsked, first(left)+": no Operation asks for it yet")
	case !closed(h.Node) && !Lost(h.Node):
		a.Reason = reason(question.CodeMaintenanceSchedulable, "none of ours is here, but pods may still be put here; "+
			"cordon the node, or make the mark a taint: "+v1alpha1.AnnotationMaintenance+"="+mark.Mode+":NoSchedule")
	default:
		a.State = Clear
	}
	a.ByPolicy = slices.ContainsFunc(h.live(), func(l part) bool {
		return len(l.status.Reasons) > 0 && question.ByPolicy(l.status.Reasons[0]) && explain.ForNode(l.op, l.status) == a.Reason
	})
	return a
}

// guarded says why a guarded pod cannot leave the node, or does not yet.
func (h *NodeView) guarded(mark *Mark) (denied, notClosed string) {
	bound, ownerless, all := map[string]bool{}, map[string]bool{}, map[string]bool{}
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
		denied = reason(question.CodeMaintenanceInvalid, first(bound)+": its volumes are on this node, and a guarded pod cannot be swapped; "+
			"move its data yourself, or run kubectl assent take-over on its StatefulSet")
	}
	for i := range h.Pods {
		if pod := &h.Pods[i]; Ownerless(pod) && !statefulpod.Terminal(pod) {
			ownerless[pod.Namespace+"/"+pod.Name] = true
		}
	}
	if len(ownerless) > 0 {
		denied = cmp.Or(denied, reason(question.CodeMaintenanceInvalid, first(ownerless)+": it has no owner that would recreate it, so a mark does not move it; "+
			"move it yourself, or run kubectl drain --force"))
	}
	switch {
	case len(all) == 0:
	case !closed(h.Node):
		notClosed = reason(question.CodeMaintenanceSchedulable, first(all)+": its controller might put it back here; cordon the node")
	default:
		notClosed = reason(question.CodeNotAsked, first(all)+": no Operation asks for it yet; none will if the pod tolerates "+
			"the cordon and the node's taints, since it would come straight back: add a NoSchedule taint that it does not tolerate, or narrow its tolerations")
	}
	return denied, notClosed
}

// unmarked answers that the mark is gone.
func (h *NodeView) unmarked() Answer {
	back := map[string]bool{}
	for i := range h.StatefulPods {
		s := &h.StatefulPods[i]
		if g := s.Spec.Grant; statefulpod.Open(s) && (g.Type == v1alpha1.Disrupt || g.Type == v1alpha1.SwapPods) {
			back[s.Namespace+"/"+s.Name] = true
		}
	}
	for _, l := range h.live() {
		back[l.pod()] = true
	}
	if len(back) == 0 {
		return Answer{State: Returned}
	}
	return Answer{State: Waiting, Pods: len(back), Reason: reason(question.CodeMaintenanceReturning, first(back)+": is not back yet")}
}

// left are the pods that the node is not clear of: those that run there, and of a permanent mark also StatefulPods that
// have something left there and moves that have not ended.
func (h *NodeView) left(permanent bool) map[string]bool {
	left := map[string]bool{}
	for i := range h.Pods {
		if p := &h.Pods[i]; p.Spec.NodeName == h.Node.Name && !statefulpod.Terminal(p) {
			left[p.Namespace+"/"+p.Name] = true
		}
	}
	if !permanent {
		return left
	}
	// A guarded pod on a local disk runs nowhere else, so the node is clear of it once it has stopped.
	onlyStops := map[string]bool{}
	for i := range h.StatefulPods {
		s := &h.StatefulPods[i]
		if CannotSwap(s) {
			onlyStops[s.Namespace+"/"+s.Name] = true
		} else {
			left[s.Namespace+"/"+s.Name] = true
		}
	}
	for _, l := range h.live() {
		if !onlyStops[l.pod()] {
			left[l.pod()] = true
		}
	}
	for i := range h.Rebuilding {
		left[h.Rebuilding[i].Namespace+"/"+h.Rebuilding[i].Name] = true
	}
	return left
}

// part is one pod's part of an Operation that is about the node and has not ended.
type part struct {
	op     *v1alpha1.Operation
	status *v1alpha1.InstanceStatus
}

func (l part) pod() string { return l.op.Namespace + "/" + l.status.Pod }

// live lists them: disruptions and swaps, in the order of their names and indices.
func (h *NodeView) live() []part {
	var list []part
	for o := range h.Operations {
		op := &h.Operations[o]
		if op.Spec.Target.Node != h.Node.Name || op.Spec.Type != v1alpha1.Disrupt && op.Spec.Type != v1alpha1.SwapPods {
			continue
		}
		for i := range op.Spec.Instances {
			s := statusOf(op, &op.Spec.Instances[i])
			if !s.State.Ended() {
				list = append(list, part{op, s})
			}
		}
	}
	slices.SortStableFunc(list, func(a, b part) int {
		return cmp.Or(strings.Compare(a.op.Namespace, b.op.Namespace), strings.Compare(a.op.Name, b.op.Name), cmp.Compare(a.status.Index, b.status.Index))
	})
	return list
}

// statusOf is where an instance stands; Waiting when nobody has said anything yet.
func statusOf(op *v1alpha1.Operation, i *v1alpha1.OperationInstance) *v1alpha1.InstanceStatus {
	for s := range op.Status.Instances {
		if op.Status.Instances[s].Index == i.Index {
			return &op.Status.Instances[s]
		}
	}
	return &v1alpha1.InstanceStatus{Index: i.Index, Pod: i.Pod, State: v1alpha1.Waiting}
}

// reasons returns the first denial on the node, and the first other reason why a pod is still there. A step that is held
// goes before one that waits for the node's turn, and that before a step in flight.
func (h *NodeView) reasons(left map[string]bool) (denied, others string) {
	underway, inLine := "", ""
	for _, l := range h.live() {
		r := explain.ForNode(l.op, l.status)
		switch {
		case !left[l.pod()]:
		case l.status.State == v1alpha1.Denied:
			denied = cmp.Or(denied, r)
		case l.status.State.InFlight():
			underway = cmp.Or(underway, r)
		case len(l.status.Reasons) > 0 && slices.Contains([]string{question.CodeNodeTurn, question.CodeNodeOthers}, question.SystemCode(l.status.Reasons[0])):
			inLine = cmp.Or(inLine, r)
		default:
			others = cmp.Or(others, r)
		}
	}
	return denied, cmp.Or(others, inLine, underway)
}

func reason(code, text string) string { return code + ": " + text }

// first is the lowest of the names, of which there is at least one.
func first(names map[string]bool) string { return slices.Min(slices.Collect(maps.Keys(names))) }
