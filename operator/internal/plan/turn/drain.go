package turn

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// drain is a node that is being emptied.
type drain struct {
	*node
	// before is nil for a new one.
	before *Turn
	next   Turn
	// due are the pods that still have to leave in its turn, and gone those that have left and are nowhere else yet.
	due, gone []*member
	// asked are the pods with a request of any kind that are still here.
	asked []*member
	// parts are the applications of the due pods.
	parts []*part
}

// part is what one application says about leaving a node.
type part struct {
	application *budget
	// approved: one of its pods has its approval. inLine: one waits only for the order, or has no answer yet.
	approved, inLine bool
	// hold is why a pod waits otherwise; nil if none does.
	hold *hold
}

// hold is the state of one waiting step.
type hold struct {
	Holder
	since time.Time
	// ours is the code if the operator or the ACM gave it. prepares: the policy has asked for something that is under way.
	ours     string
	prepares bool
}

func (h *hold) aboutTurn() bool { return InLine(h.ours) }

// InLine says whether a step with that system code waits only for the order of nodes, or has no answer yet. It then holds no node.
func InLine(code string) bool {
	return code == acmrequest.CodeNodeTurn || code == acmrequest.CodeNodeOthers || code == acmrequest.CodeNotAsked
}

// finalCodes are the system's reasons that last until somebody edits something.
var finalCodes = []string{acmrequest.CodePaused, acmrequest.CodeConflict, acmrequest.CodeNodeGroup, acmrequest.CodeClaimDeleted, acmrequest.CodeNodeDenied}

// holdsOf lists, by pod, the waiting steps that would take it down.
func holdsOf(operations []v1alpha1.Operation) map[types.NamespacedName][]*hold {
	holds := map[types.NamespacedName][]*hold{}
	for o := range operations {
		op := &operations[o]
		if op.Status.CompletedAt != nil || op.Spec.Type == v1alpha1.ScaleOut || op.Spec.Type == v1alpha1.ScaleIn {
			continue
		}
		for i := range op.Status.Instances {
			s := &op.Status.Instances[i]
			if s.State != v1alpha1.Waiting && s.State != v1alpha1.Denied || len(s.Reasons) == 0 {
				continue
			}
			r, key := s.Reasons[0], types.NamespacedName{Namespace: op.Namespace, Name: s.Pod}
			h := &hold{Holder: Holder{Namespace: op.Namespace, Set: op.Spec.Set, Pod: s.Pod, Code: r.Code}, ours: acmrequest.SystemCode(r), prepares: len(s.Needs) > 0}
			h.Final = s.State == v1alpha1.Denied || r.Kind == v1alpha1.KindFinal || slices.Contains(finalCodes, h.ours)
			if op.Status.Since != nil {
				h.since = op.Status.Since.Time
			}
			// An update decides only for a pod whose disruption waits for it.
			if op.Spec.Type == v1alpha1.Deployment {
				holds[key] = append(holds[key], h)
			} else {
				holds[key] = slices.Insert(holds[key], 0, h)
			}
		}
	}
	return holds
}

// holdOf is the step that tells most about a pod; nil without one.
func holdOf(steps []*hold) *hold {
	if at := slices.IndexFunc(steps, func(h *hold) bool { return h.ours == acmrequest.CodeNodeOthers }); at >= 0 {
		return steps[at]
	}
	if at := slices.IndexFunc(steps, func(h *hold) bool { return h.ours != acmrequest.CodePodBusy }); at >= 0 {
		return steps[at]
	}
	if len(steps) == 0 {
		return nil
	}
	return steps[0]
}

// requestsOf has the maintenance requests by set and index.
func requestsOf(indexes []v1alpha1.PodIndex) map[place]*v1alpha1.MaintenanceWish {
	requests := map[place]*v1alpha1.MaintenanceWish{}
	for x := range indexes {
		index := &indexes[x]
		for i := range index.Spec.Maintenance {
			requests[place{index.Namespace, index.Spec.Set, index.Spec.Maintenance[i].Index}] = &index.Spec.Maintenance[i]
		}
	}
	return requests
}

type place struct {
	namespace, set string
	index          int32
}

// drainOf is nil unless somebody empties the node.
func (p *planner) drainOf(n *node) *drain {
	d := &drain{node: n, before: Of(n.Node)}
	mark := maintenance.MarkOf(n.Node)
	wanted := mark != nil && mark.Mode != ""
	for _, m := range n.members {
		if r := p.request(m); r != nil && r.Node == n.Name && r.Emptied {
			wanted = true
		}
	}
	if !wanted && d.before == nil || maintenance.Lost(n.Node) {
		return nil
	}
	p.sortMembers(d)
	lingers := d.before != nil && maintenance.Emptied(n.Node, nil) && (d.stopped() || p.in.Now.Before(d.before.Began.Add(evictionsCome)))
	if !wanted && !lingers {
		return nil
	}
	if d.before != nil {
		d.next = Turn{State: d.before.State, Since: d.before.Since, Began: d.before.Began, Ticket: d.before.Ticket, Agreed: d.before.Agreed}
	} else {
		d.next = Turn{State: Waiting, Since: p.now, Began: p.now}
	}
	p.setDeadline(d)
	return d
}

func (p *planner) request(m *member) *v1alpha1.MaintenanceWish {
	return p.requests[place{m.Namespace, m.Spec.Set, m.Spec.Index}]
}

func (p *planner) sortMembers(d *drain) {
	for _, m := range d.members {
		r := p.request(m)
		if !m.left && r != nil && r.Node == d.Name {
			d.asked = append(d.asked, m)
		}
		switch {
		case m.left:
			d.gone = append(d.gone, m)
		case due(d.Node, d.before, m.StatefulPod, m.pod, r, p.in.Now):
			d.due = append(d.due, m)
			d.partOf(m).add(holdOf(p.holds[keyOf(m)]))
		}
	}
}

func (d *drain) partOf(m *member) *part {
	at := slices.IndexFunc(d.parts, func(p *part) bool { return p.application == m.set.application })
	if at < 0 {
		at, d.parts = len(d.parts), append(d.parts, &part{application: m.set.application})
	}
	return d.parts[at]
}

func (p *part) add(h *hold) {
	switch {
	case h == nil:
		p.inLine = true
	case h.aboutTurn():
		p.inLine, p.approved = true, p.approved || h.ours == acmrequest.CodeNodeOthers
	case p.hold == nil || p.hold.ours == acmrequest.CodeNodeDenied:
		p.hold = h
	}
}

// holds says whether none of the application's pods could leave the node now, even in its turn.
func (p *part) holds() bool { return p.hold != nil && !p.inLine }

// stopped says whether a pod is down for the node's sake.
func (d *drain) stopped() bool {
	return slices.ContainsFunc(d.gone, (*member).taken) || slices.ContainsFunc(d.due, func(m *member) bool { return m.Spec.OutOfService })
}

// setDeadline stores the deadline of the pod that is forced first. A drainer's stays once the last eviction is over, since that is
// what names the drainer.
func (p *planner) setDeadline(d *drain) {
	emptying := maintenance.Drain{Node: d.Node, Seen: d.next.Began.Time}
	for _, m := range d.asked {
		emptying.Evictors = append(emptying.Evictors, maintenance.Evictors(m.StatefulPod, d.Name)...)
	}
	for _, m := range slices.Concat(d.asked, d.due) {
		emptying.Grace = max(emptying.Grace, maintenance.GraceOf(m.pod))
	}
	deadline := p.in.Drainers.DeadlineOf(emptying)
	switch {
	case !deadline.At.IsZero():
		d.next.Deadline, d.next.Forces, d.next.Drainer = new(metav1.NewTime(deadline.At)), deadline.Forces, deadline.Drainer
	case d.before != nil && d.before.Drainer != "" && len(d.asked) == 0:
		d.next.Deadline, d.next.Forces, d.next.Drainer = d.before.Deadline, d.before.Forces, d.before.Drainer
	}
}
