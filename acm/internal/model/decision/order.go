package decision

import (
	"cmp"
	"math"
	"slices"
)

// Order returns the instances that wait for a decision, in the order in which to evaluate them.
// First come those whose pod is already in flight, then pods that are down, maintenance by deadline, scale-in, swap, deployment and
// scale-out. Within a rank, the oldest comes first, then the highest index.
// The order is total, so the order in the request does not matter.
func Order(s *State, flight *Flight) []*Instance {
	var waiting []*Instance
	for i := range s.Instances {
		if !s.Instances[i].State.InFlight() {
			waiting = append(waiting, &s.Instances[i])
		}
	}
	rank := make(map[*Instance]int, len(waiting))
	for _, i := range waiting {
		rank[i] = rankOf(i, flight)
	}
	slices.SortFunc(waiting, func(a, b *Instance) int {
		return cmp.Or(
			cmp.Compare(rank[a], rank[b]),
			cmp.Compare(maintenanceDeadline(a), maintenanceDeadline(b)),
			a.WaitingSince.Compare(b.WaitingSince),
			cmp.Compare(b.Index, a.Index),
			cmp.Compare(a.Set, b.Set),
			cmp.Compare(a.Pod, b.Pod),
			cmp.Compare(a.Operation, b.Operation),
			cmp.Compare(a.Stage, b.Stage),
		)
	})
	return waiting
}

// rankOf returns the first sort key of Order. A lower rank is evaluated earlier.
func rankOf(i *Instance, flight *Flight) int {
	switch {
	case flight.byPod[i.Pod] != nil:
		return 0
	case i.Down, i.OutOfService:
		return 1
	case isMaintenance(i):
		return 2
	}
	switch i.Type {
	case ScaleIn:
		return 3
	case Swap:
		return 4
	case Deployment:
		return 5
	default:
		return 6
	}
}

func isMaintenance(i *Instance) bool {
	return i.Type == Disruption || i.Cause == "maintenance" || i.Cause == "eviction"
}

// maintenanceDeadline returns the deadline of a maintenance step in Unix seconds.
// It returns infinity for other steps, and without a deadline.
func maintenanceDeadline(i *Instance) float64 {
	if i.Deadline.IsZero() || !isMaintenance(i) {
		return math.Inf(1)
	}
	return Unix(i.Deadline)
}
