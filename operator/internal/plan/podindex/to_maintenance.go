package podindex

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/hardcap"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// maintain adds what the nodes ask for: a disruption for temporary maintenance, a swap for a retired or lost node. The
// pods of one node share an Operation. It returns the Operations' deadlines.
func (l *ledger) maintain(wanted map[operationKey][]v1alpha1.ClaimedInstance) map[operationKey]*metav1.Time {
	deadlines := map[operationKey]*metav1.Time{}
	for w := range l.in.Index.Spec.Maintenance {
		request := &l.in.Index.Spec.Maintenance[w]
		s := l.on(request)
		if s == nil || !l.present(request.Index) || l.holds(v1alpha1.SwapPods, request.Index) {
			continue
		}
		o := operationKey{kind: v1alpha1.Disrupt, cause: request.Cause, target: v1alpha1.Target{Node: request.Node}}
		i := instanceOf(s)
		switch {
		case request.NodeGone && !s.Status.NodeLocal:
			continue // its data is not lost with the node: it is put back with it, without a second StatefulPod
		case request.Mode == maintenance.Permanent || l.surplus(request):
			o.kind, o.target.Revision = v1alpha1.SwapPods, l.moveTo(s)
			i.Replacement = l.highest(request.Index) + 1
		}
		if l.holds(o.kind, request.Index) {
			continue
		}
		wanted[o] = append(wanted[o], i)
		if d := request.Deadline; d != nil && (deadlines[o] == nil || d.Before(deadlines[o])) {
			deadlines[o] = d
		}
	}
	return deadlines
}

// on is the index's oldest StatefulPod that has not left the request's node.
func (l *ledger) on(request *v1alpha1.MaintenanceWish) *v1alpha1.StatefulPod {
	var oldest *v1alpha1.StatefulPod
	for i := range l.in.StatefulPods {
		s := &l.in.StatefulPods[i]
		if s.Spec.Index != request.Index || !maintenance.On(s, request.Node) {
			continue
		}
		if oldest == nil || s.Spec.Incarnation < oldest.Spec.Incarnation {
			oldest = s
		}
	}
	return oldest
}

func (l *ledger) present(index int32) bool {
	return slices.ContainsFunc(l.in.Index.Spec.Indices, func(e v1alpha1.StagedIndex) bool {
		return e.Index == index && e.Presence == v1alpha1.Present
	})
}

// moveTo is the Revision of a pod's replacement. A swap keeps the Revision. Only an unavailable pod gets the desired
// one, which may repair it.
func (l *ledger) moveTo(s *v1alpha1.StatefulPod) string {
	for _, e := range l.in.Index.Spec.Indices {
		if e.Index == s.Spec.Index && !s.Status.Available && e.Revision != "" {
			return e.Revision
		}
	}
	return s.Spec.Revision
}

// surplus says whether nodeGroup Swap moves this pod for good. On an emptied node, the lowest indices up to
// maxUnavailable get a disruption; the others are the surplus.
func (l *ledger) surplus(request *v1alpha1.MaintenanceWish) bool {
	d := l.in.Set.Spec.Disruption
	if d == nil || d.NodeGroup != v1alpha1.NodeGroupSwap || !request.Emptied {
		return false
	}
	var lower int32
	for i := range l.in.StatefulPods {
		if s := &l.in.StatefulPods[i]; s.Spec.Index < request.Index && maintenance.On(s, request.Node) {
			lower++
		}
	}
	return lower >= l.maxUnavailable()
}

// maxUnavailable is the hard cap of the whole set, over all its blocks.
func (l *ledger) maxUnavailable() int32 {
	var wanted []int32
	for i := range l.in.Blocks {
		for _, e := range l.in.Blocks[i].Spec.Indices {
			if e.Presence == v1alpha1.Present {
				wanted = append(wanted, e.Index)
			}
		}
	}
	served := map[int32]bool{}
	for i := range l.in.StatefulPods {
		if s := &l.in.StatefulPods[i]; hardcap.Served(s) {
			served[s.Spec.Index] = true
		}
	}
	return hardcap.MaxUnavailable(l.in.Set, wanted, 0, func(index int32) bool { return served[index] })
}
