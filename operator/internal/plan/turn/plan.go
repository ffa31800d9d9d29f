package turn

import (
	"cmp"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

const (
	// patience is how long an application may hold a node before the node gives way. longPatience is for one that is on its way:
	// it prepares, or one of its pods is being moved.
	patience     = 15 * time.Second
	longPatience = 2 * time.Minute
	// maxHolders are named on a Node.
	maxHolders = 5
)

// Plan is what to write, and who waits.
type Plan struct {
	// Writes must be made in this order, and none after one that failed: no application may see a ticket before an earlier one.
	Writes []Write
	// Asked are the pods that are to leave a node, and are still there.
	Asked []Asked
	// Applications have a pod on a node that is being emptied.
	Applications map[types.NamespacedName]bool
	// Open: time alone may change the plan.
	Open bool
}

// Write gives a Node its turn. A nil Turn removes the annotation.
type Write struct {
	Node *corev1.Node
	Turn *Turn
}

// Asked is a pod that is to leave its node. Its Code is empty unless it holds the node.
type Asked struct {
	Holder
	Node string
	UID  types.UID
}

type planner struct {
	*Pool
	in       Input
	now      metav1.Time
	requests map[place]*v1alpha1.MaintenanceWish
	holds    map[types.NamespacedName][]*hold
	drains   []*drain
	// ticket is the last one given.
	ticket int64
	// used is what the nodes with a ticket need of the caps, and user the last of them for each cap.
	used demand
	user map[*budget]string
	// emptying has, by application, a node with a ticket that it has not left yet. nodesOf counts all nodes that it has to leave.
	emptying map[*budget]string
	nodesOf  map[*budget]int
	// zones have a node with a ticket that is not over.
	zones map[string]string
}

// Make plans.
func Make(in Input) Plan {
	p := &planner{
		Pool: NewPool(in), in: in, now: metav1.NewTime(in.Now.Truncate(time.Second)), requests: requestsOf(in.Indexes), holds: holdsOf(in.Operations),
		ticket: in.Now.UnixMicro(), used: demand{}, user: map[*budget]string{}, emptying: map[*budget]string{}, nodesOf: map[*budget]int{}, zones: map[string]string{},
	}
	plan := Plan{Applications: map[types.NamespacedName]bool{}}
	for _, n := range p.nodes {
		if d := p.drainOf(n); d != nil {
			p.drains, p.ticket = append(p.drains, d), max(p.ticket, d.next.Ticket)
			for _, part := range d.parts {
				p.nodesOf[part.application]++
			}
		} else if metav1.HasAnnotation(n.ObjectMeta, v1alpha1.AnnotationTurn) {
			plan.Writes = append(plan.Writes, Write{Node: n.Node})
		}
	}
	slices.SortStableFunc(p.drains, func(a, b *drain) int {
		return cmp.Or(cmp.Compare(a.urgency(), b.urgency()), a.next.Began.Compare(b.next.Began.Time))
	})
	var waiting []*drain
	for _, d := range p.drains {
		if p.advance(d); d.next.HasTicket() {
			p.reserve(d)
		} else if d.before == nil || d.before.State == Waiting { // one that gives way waits a round: its pods still show their last answers
			waiting = append(waiting, d)
		}
	}
	p.admit(waiting)
	p.show(&plan)
	return plan
}

// deadline is zero for none.
func (d *drain) deadline() time.Time { return cmp.Or(d.next.Deadline, &metav1.Time{}).Time }

func (d *drain) urgency() int64 {
	if d.next.Deadline == nil {
		return math.MaxInt64
	}
	return d.next.Deadline.Unix()
}

func (p *planner) enter(d *drain, state State) {
	switch {
	case state == Waiting:
		d.next.Ticket, d.next.Agreed = 0, false
	case d.next.State == Waiting:
		p.ticket++
		d.next.Ticket = p.ticket
	}
	d.next.State, d.next.Since, d.next.Behind = state, p.now, ""
}

// advance makes the moves that need no room.
func (p *planner) advance(d *drain) {
	switch {
	case d.stopped() || len(d.due) == 0 || IsNear(d.next.GoesAt(), p.in.Now):
		if d.next.State != Leaving {
			p.enter(d, Leaving)
		}
	case d.next.State == Asking && !slices.ContainsFunc(d.parts, func(a *part) bool { return !a.approved }):
		p.enter(d, Leaving)
		d.next.Agreed = true
	case d.next.State == Leaving && !d.next.Agreed && len(d.parts) > 1 && p.staysDown(d): // the other nodes have closed since, or pods were not seen yet
		p.enter(d, Asking)
	case d.next.State == Asking && slices.ContainsFunc(d.parts, func(a *part) bool { return !a.approved && p.overdue(a, d.next.Since.Time) }),
		d.next.State == Leaving && p.inTheWay(d):
		p.enter(d, Waiting)
	}
}

// overdue says whether an application that has been asked since then has had its time.
func (p *planner) overdue(a *part, since time.Time) bool {
	switch {
	case a.holds() && a.hold.Final:
		return true
	case a.application.moving > 0, a.hold != nil && a.hold.prepares:
		return p.in.Now.Sub(since) >= longPatience
	}
	return p.in.Now.Sub(since) >= patience
}

// inTheWay says whether nothing moves on a node whose pods may leave, while one of its applications has other nodes to empty.
func (p *planner) inTheWay(d *drain) bool {
	others := false
	for _, a := range d.parts {
		if !a.holds() || a.application.moving > 0 && !a.hold.Final || !p.overdue(a, latest(a.hold.since, d.next.Since.Time)) {
			return false
		}
		others = others || p.nodesOf[a.application] > 1
	}
	return others
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// reserve counts a node with a ticket against the caps.
func (p *planner) reserve(d *drain) {
	need := demandOf(slices.Concat(d.due, d.gone))
	p.used.add(need)
	for b := range need {
		p.user[b], p.zones[d.zone()] = d.Name, d.Name
	}
	for _, a := range d.parts {
		p.emptying[a.application] = d.Name
	}
}

// admit gives tickets. Nodes come first whose applications could go at once. The others then learn from their policies why not.
func (p *planner) admit(waiting []*drain) {
	waiting = slices.DeleteFunc(waiting, func(d *drain) bool {
		return slices.ContainsFunc(d.parts, (*part).holds) && p.staysDown(d) || d.allHold()
	})
	for _, atOnce := range []bool{true, false} {
		for _, d := range waiting {
			if d.next.HasTicket() {
				continue
			}
			state := Leaving
			if p.staysDown(d) {
				if d.next.Behind = p.behind(d); d.next.Behind != "" || atOnce && !d.fitsAtOnce() {
					continue
				}
				if len(d.parts) > 1 {
					state = Asking
				}
			}
			p.enter(d, state)
			p.reserve(d)
		}
	}
}

func (d *drain) allHold() bool {
	return !slices.ContainsFunc(d.parts, func(a *part) bool { return !a.holds() })
}

func (p *planner) staysDown(d *drain) bool {
	return slices.ContainsFunc(d.due, func(m *member) bool { return p.Pool.staysDown(m, d.node, nil) })
}

// behind names a node that must be over before this one's pods fit; empty when they do.
func (p *planner) behind(d *drain) string {
	need := demandOf(d.due)
	var nodes []string
	for _, b := range need.over(p.used) {
		nodes = append(nodes, p.user[b])
	}
	for _, a := range d.parts {
		if other := p.emptying[a.application]; other != "" {
			nodes = append(nodes, other)
		}
	}
	// More pods than a cap allows can leave only for another node, and one of its zone may be about to open.
	if other := p.zones[d.zone()]; other != "" && need.tooLarge() {
		nodes = append(nodes, other)
	}
	switch {
	case len(nodes) == 0:
		return ""
	case d.before != nil && slices.Contains(nodes, d.before.Behind): // another name is not worth a write
		return d.before.Behind
	}
	return slices.Min(nodes)
}

// fitsAtOnce also counts the pods that are down for any other reason.
func (d *drain) fitsAtOnce() bool {
	need, down := demandOf(slices.DeleteFunc(slices.Clone(d.due), (*member).isDown)), demand{}
	for b := range need {
		down[b] = b.down
	}
	return !need.tooLarge() && len(need.over(down)) == 0
}

// show plans the writes, and lists who waits.
func (p *planner) show(plan *Plan) {
	slices.SortStableFunc(p.drains, func(a, b *drain) int { return compareTickets(a.Name, &a.next, b.Name, &b.next) })
	for _, d := range p.drains {
		for _, m := range d.members {
			plan.Applications[types.NamespacedName{Namespace: m.Namespace, Name: m.Spec.Application}] = true
		}
		p.listAsked(plan, d)
		plan.Open = plan.Open || len(d.asked)+len(d.due)+len(d.gone) > 0 || p.in.Now.Before(d.next.Began.Add(evictionsCome))
		if !equality.Semantic.DeepEqual(d.before, &d.next) {
			plan.Writes = append(plan.Writes, Write{d.Node, &d.next})
		}
	}
}

func (p *planner) listAsked(plan *Plan, d *drain) {
	named := map[*budget]bool{}
	for _, m := range d.asked {
		asked := Asked{Holder{Namespace: m.Namespace, Set: m.Spec.Set, Pod: m.Name}, d.Name, m.pod.UID}
		h := holdOf(p.holds[keyOf(m)])
		if h != nil && !h.aboutTurn() {
			asked.Holder = h.Holder
			// Near a deadline a hold is news at once: half of the time may be over in a minute.
			lasts := !d.next.HasTicket() || IsNear(d.deadline(), p.in.Now) || p.overdue(&part{application: m.set.application, hold: h}, h.since)
			if lasts && h.ours != acmrequest.CodeNodeDenied && !named[m.set.application] && len(d.next.Holders) < maxHolders {
				named[m.set.application], d.next.Holders = true, append(d.next.Holders, h.Holder)
			}
		}
		plan.Asked = append(plan.Asked, asked)
	}
}
