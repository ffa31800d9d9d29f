package operation

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/maintenance"
	"assent.dev/assent/operator/internal/plan/turn"
)

// leftNode is a node that a pod is to leave.
type leftNode struct {
	*corev1.Node
	// turn is nil if it has none.
	turn *turn.Turn
	// began is when the operator first saw it being emptied.
	began time.Time
}

// leftNodeNamed returns nil for a node that is gone, or may not be read.
func (snap *snapshot) leftNodeNamed(name string) *leftNode {
	n, known := snap.leftNodes[name]
	if !known {
		n = snap.readLeftNode(name)
		snap.leftNodes[name] = n
	}
	return n
}

func (snap *snapshot) readLeftNode(name string) *leftNode {
	if snap.nodes[name] == nil {
		return nil
	}
	n := &leftNode{Node: snap.nodes[name], began: snap.in.Now}
	if snap.in.Turns {
		n.turn = turn.Of(n.Node)
	}
	if n.turn != nil {
		n.began = n.turn.Began.Time
		return n
	}
	for _, op := range snap.ops {
		if op.Spec.Target.Node == name && !op.Ended() {
			n.began = maintenance.Earliest(n.began, op.CreationTimestamp.Time)
		}
	}
	return n
}

// goesAt returns when the instance's pod is taken from its node anyway, or zero for never. That time may be set or moved while the
// Operation runs. An update has it too, since a guarded pod may have to be updated in order to leave.
func (snap *snapshot) goesAt(i *instance) time.Time {
	request := snap.requestFor(i.indexKey())
	switch {
	case request == nil && i.op.Spec.Deadline != nil:
		return i.op.Spec.Deadline.Time
	case request == nil, i.op.Spec.Type == v1alpha1.ScaleOut, i.op.Spec.Type == v1alpha1.ScaleIn:
		return time.Time{}
	}
	at := snap.forcedByDrainer(i, request.Node)
	if request.Deadline != nil {
		at = maintenance.Earliest(at, request.Deadline.Time)
	}
	return at
}

func (snap *snapshot) forcedByDrainer(i *instance, node string) time.Time {
	n := snap.leftNodeNamed(node)
	if n == nil {
		return time.Time{}
	}
	drain := maintenance.Drain{Node: n.Node, Seen: n.began, Grace: maintenance.GraceOf(i.old.pod)}
	if i.old.statefulPod != nil {
		drain.Evictors = maintenance.Evictors(i.old.statefulPod, node)
	}
	var at time.Time
	if deadline := snap.in.Drainers.DeadlineOf(drain); deadline.Forces {
		at = deadline.At
	}
	// The turn also knows the drainers that have only evicted other pods so far. But another pod's grace period must not lift
	// this pod's preferences.
	if n.turn != nil && !snap.in.Drainers.DeletesEarly(n.turn.Drainer) {
		at = maintenance.Earliest(at, n.turn.GoesAt())
	}
	return at
}

// nearDeadline reports whether the instance's preferences give way.
func (snap *snapshot) nearDeadline(i *instance) bool {
	return turn.IsNear(snap.goesAt(i), snap.in.Now)
}

// wakeForDeadline schedules the reconciles at which a waiting step's preferences give way, and its handover ends.
func (snap *snapshot) wakeForDeadline(i *instance, consider func(time.Time)) {
	if i.status.state != v1alpha1.Waiting {
		return
	}
	if at := snap.goesAt(i); !at.IsZero() {
		consider(at.Add(-acmrequest.NearDeadline))
	}
	if i.handsOver() {
		consider(i.lastDecision.WaitingSince.Add(handoverTimeout))
	}
}
