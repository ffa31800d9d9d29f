package turn

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/nodeturn"
)

// drain is a node that is being emptied.
type drain struct {
	*node
	// stored is the turn on the Node, or nil if it has none yet.
	stored *nodeturn.Turn
	next   nodeturn.Turn
	// due are the pods that still have to leave in this node's turn.
	due []*member
	// gone are the pods that have left, and are on no other node yet.
	gone []*member
	// requested are the pods that are still on the node and have a maintenance request of any kind.
	requested []*member
	// applications are those of the due pods.
	applications []*applicationOnNode
}

// applicationOnNode is the state of one application's due pods on a node.
type applicationOnNode struct {
	// applicationCap also identifies the application: its sets share this pointer.
	applicationCap *podCap
	// approved is true if one of its pods has its approval.
	approved bool
	// inLine is true if one of its pods waits only for the order of nodes, or has no answer yet.
	inLine bool
	// blocker is a step that waits for any other reason; nil if there is none.
	blocker *waitingStep
}

// waitingStep is a waiting or denied step, with its first reason.
type waitingStep struct {
	nodeturn.BlockingPod
	since time.Time
	// systemCode is the reason's code if the operator or the ACM gave it, and not a policy.
	systemCode string
	// prepares is true if a preparation that the policy has asked for is under way.
	prepares bool
}

func (step *waitingStep) waitsForTurn() bool { return nodeturn.InLine(step.systemCode) }

// finalCodes are the system's reasons that last until somebody edits something.
var finalCodes = []string{acmrequest.CodePaused, acmrequest.CodeConflict, acmrequest.CodeNodeGroup, acmrequest.CodePVCDeleted, acmrequest.CodeNodeDenied}

// waitingStepsByPod returns, by pod, the waiting steps that would take it down.
func waitingStepsByPod(operations []v1alpha1.Operation) map[types.NamespacedName][]*waitingStep {
	byPod := map[types.NamespacedName][]*waitingStep{}
	for o := range operations {
		op := &operations[o]
		if op.Status.CompletedAt != nil || op.Spec.Type == v1alpha1.ScaleOut || op.Spec.Type == v1alpha1.ScaleIn {
			continue
		}
		for i := range op.Status.Instances {
			s := &op.Status.Instances[i]
			waits := s.State == v1alpha1.Waiting || s.State == v1alpha1.Denied
			if !waits || len(s.Reasons) == 0 {
				continue
			}
			r := s.Reasons[0]
			key := types.NamespacedName{Namespace: op.Namespace, Name: s.Pod}
			step := &waitingStep{
				BlockingPod: nodeturn.BlockingPod{Namespace: op.Namespace, Set: op.Spec.Set, Pod: s.Pod, Code: r.Code},
				systemCode:  acmrequest.SystemCode(r),
				prepares:    len(s.Needs) > 0,
			}
			step.Final = s.State == v1alpha1.Denied || r.Kind == v1alpha1.KindFinal || slices.Contains(finalCodes, step.systemCode)
			if op.Status.Since != nil {
				step.since = op.Status.Since.Time
			}
			// Updates come last: their reason counts only if the pod's disruption waits for them.
			if op.Spec.Type == v1alpha1.Deployment {
				byPod[key] = append(byPod[key], step)
			} else {
				byPod[key] = slices.Insert(byPod[key], 0, step)
			}
		}
	}
	return byPod
}

// decisiveStep returns the step that best explains why a pod waits, or nil if there is none. It prefers an approved step that waits for
// other applications, and then one that does not just wait for another step of the pod.
func decisiveStep(steps []*waitingStep) *waitingStep {
	if at := slices.IndexFunc(steps, func(step *waitingStep) bool { return step.systemCode == acmrequest.CodeNodeOthers }); at >= 0 {
		return steps[at]
	}
	if at := slices.IndexFunc(steps, func(step *waitingStep) bool { return step.systemCode != acmrequest.CodePodBusy }); at >= 0 {
		return steps[at]
	}
	if len(steps) == 0 {
		return nil
	}
	return steps[0]
}

// requestsOf returns the maintenance requests by set and index.
func requestsOf(indexes []v1alpha1.PodIndex) map[indexKey]*v1alpha1.MaintenanceWish {
	requests := map[indexKey]*v1alpha1.MaintenanceWish{}
	for x := range indexes {
		index := &indexes[x]
		for i := range index.Spec.Maintenance {
			requests[indexKey{index.Namespace, index.Spec.Set, index.Spec.Maintenance[i].Index}] = &index.Spec.Maintenance[i]
		}
	}
	return requests
}

type indexKey struct {
	namespace, set string
	index          int32
}

// ConcernedNodes names the nodes that may be being emptied. Make needs only the applications with a pod on one of them.
func ConcernedNodes(nodes []corev1.Node, indexes []v1alpha1.PodIndex) map[string]bool {
	names := map[string]bool{}
	for i := range nodes {
		if HasMarkOrTurn(&nodes[i]) {
			names[nodes[i].Name] = true
		}
	}
	for _, r := range requestsOf(indexes) {
		if r.Emptied {
			names[r.Node] = true
		}
	}
	return names
}

// HasMarkOrTurn reports whether the Node itself gives a reason to look for a drain.
func HasMarkOrTurn(n *corev1.Node) bool {
	return metav1.HasAnnotation(n.ObjectMeta, v1alpha1.AnnotationTurn) || nodestate.MarkOf(n) != nil
}

// drainOf returns the drain of a node, or nil if the node is not being emptied.
func (p *planner) drainOf(n *node) *drain {
	d := &drain{node: n, stored: nodeturn.Of(n.Node)}
	mark := nodestate.MarkOf(n.Node)
	hasMarkOrRequest := mark != nil && mark.Mode != ""
	for _, m := range n.members {
		if r := p.requestOf(m); r != nil && r.Node == n.Name && r.Emptied {
			hasMarkOrRequest = true
		}
	}
	idle := !hasMarkOrRequest && d.stored == nil
	if idle || nodestate.Lost(n.Node) {
		return nil
	}
	p.classifyMembers(d)
	if !hasMarkOrRequest && !p.keepsTurnWithoutRequest(d) {
		return nil
	}
	if d.stored != nil {
		d.next = nodeturn.Turn{State: d.stored.State, Since: d.stored.Since, Began: d.stored.Began, Ticket: d.stored.Ticket, Agreed: d.stored.Agreed}
	} else {
		d.next = nodeturn.Turn{State: nodeturn.Waiting, Since: p.now, Began: p.now}
	}
	p.setDeadline(d)
	return d
}

// keepsTurnWithoutRequest reports whether a node that is still being emptied keeps its stored turn: a pod is down because of the
// drain, or further evictions are expected.
func (p *planner) keepsTurnWithoutRequest(d *drain) bool {
	if d.stored == nil || !nodestate.IsBeingEmptied(d.Node, nil) {
		return false
	}
	return d.hasStoppedPod() || p.in.Now.Before(d.stored.Began.Add(nodeturn.EvictionWindow))
}

// requestOf returns the maintenance request for the member's index, or nil.
func (p *planner) requestOf(m *member) *v1alpha1.MaintenanceWish {
	return p.requests[indexKey{m.Namespace, m.Spec.Set, m.Spec.Index}]
}

// classifyMembers fills the drain's lists of pods and applications.
func (p *planner) classifyMembers(d *drain) {
	for _, m := range d.members {
		r := p.requestOf(m)
		if !m.left && r != nil && r.Node == d.Name {
			d.requested = append(d.requested, m)
		}
		switch {
		case m.left:
			d.gone = append(d.gone, m)
		case nodeturn.LeavesInTurn(d.Node, d.stored, m.StatefulPod, m.pod, r, p.in.Now):
			d.due = append(d.due, m)
			d.applicationOf(m).addStep(decisiveStep(p.waitingSteps[keyOf(m)]))
		}
	}
}

// applicationOf returns the entry of the member's application, and adds it if it is missing.
func (d *drain) applicationOf(m *member) *applicationOnNode {
	at := slices.IndexFunc(d.applications, func(a *applicationOnNode) bool { return a.applicationCap == m.set.applicationCap })
	if at < 0 {
		at = len(d.applications)
		d.applications = append(d.applications, &applicationOnNode{applicationCap: m.set.applicationCap})
	}
	return d.applications[at]
}

// addStep records the step of one due pod. step is nil for a pod without an answer.
func (a *applicationOnNode) addStep(step *waitingStep) {
	switch {
	case step == nil:
		a.inLine = true
	case step.waitsForTurn():
		a.inLine = true
		if step.systemCode == acmrequest.CodeNodeOthers {
			a.approved = true
		}
	case a.blocker == nil || a.blocker.systemCode == acmrequest.CodeNodeDenied:
		a.blocker = step // CodeNodeDenied only refers to another pod's denial, so any other step replaces it
	}
}

// blocksNode reports whether none of the application's pods could leave the node now, even in its turn.
func (a *applicationOnNode) blocksNode() bool { return a.blocker != nil && !a.inLine }

// hasStoppedPod reports whether a pod is down because of this drain.
func (d *drain) hasStoppedPod() bool {
	return slices.ContainsFunc(d.gone, (*member).isStoppedByGrant) || slices.ContainsFunc(d.due, func(m *member) bool { return m.Spec.OutOfService })
}

// setDeadline stores the deadline of the pod that is forced first. A drainer's deadline is kept after the last eviction, since only
// the evictions identify the drainer.
func (p *planner) setDeadline(d *drain) {
	emptying := draining.Drain{Node: d.Node, Seen: d.next.Began.Time}
	for _, m := range d.requested {
		emptying.Evictors = append(emptying.Evictors, draining.Evictors(m.StatefulPod, d.Name)...)
	}
	for _, m := range slices.Concat(d.requested, d.due) {
		emptying.Grace = max(emptying.Grace, draining.GraceOf(m.pod))
	}
	deadline := p.in.Drainers.DeadlineOf(emptying)
	switch {
	case !deadline.At.IsZero():
		d.next.Deadline = new(metav1.NewTime(deadline.At))
		d.next.Forces = deadline.Forces
		d.next.Drainer = deadline.Drainer
	case d.stored != nil && d.stored.Drainer != "" && len(d.requested) == 0:
		d.next.Deadline = d.stored.Deadline
		d.next.Forces = d.stored.Forces
		d.next.Drainer = d.stored.Drainer
	}
}
