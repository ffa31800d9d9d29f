package decision

import (
	"slices"
	"strconv"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
)

// lostAfter is how long a pod must have been down before an operator repairs it beyond the cap.
const lostAfter = 30 * time.Second

// Estimated returns a copy of the state with caps that are estimated from the facts.
// It is for requests without the operator's count: a preview, and `acm eval`.
func (s *State) Estimated(snapshot *facts.Snapshot, flight *Flight, now time.Time) *State {
	taken := map[string][]string{}
	eachDownPod(snapshot, flight, func(_, set string, index int) {
		unit := capUnitOf(set, index)
		taken[set], taken[""] = append(taken[set], unit), append(taken[""], unit) // the set's cap, and the application's
	})
	for _, units := range taken {
		slices.Sort(units)
	}
	e := *s
	e.Instances = slices.Clone(s.Instances)
	e.Caps = []Cap{{Limit: s.MaxUnavailable, Taken: taken[""]}}
	for _, set := range s.Sets {
		e.Caps = append(e.Caps, Cap{Set: set.Name, Limit: set.MaxUnavailable, Taken: taken[set.Name]})
	}
	for n := range e.Instances {
		i := &e.Instances[n]
		p := snapshot.Pods().Get(i.Pod)
		i.Down = p != nil && !p.Serves() && !i.OutOfService
		if i.TakesDown() {
			i.CapUnit = capUnitOf(i.Set, i.Index)
			i.CapExempt = s.isCapExempt(i, p, now)
		}
	}
	return &e
}

// eachDownPod visits the pods that count against the caps: those that have served and are unavailable, and those that a step takes down.
// It may visit a pod twice.
func eachDownPod(snapshot *facts.Snapshot, flight *Flight, visit func(pod, set string, index int)) {
	for name := range snapshot.Index().Unavailable.All() {
		p := snapshot.Pods().Get(name)
		if p != nil && snapshot.EverAvailable(p.Set, p.Index) && !indexHasAvailablePod(snapshot, p.Set, p.Index) {
			visit(name, p.Set, p.Index)
		}
	}
	for _, step := range flight.steps {
		if step.TakesDown() {
			visit(step.Pod, step.Set, step.Index)
		}
	}
}

// isCapExempt reports whether a step may go beyond a full cap, because its pod does not exist or will not serve again soon.
func (s *State) isCapExempt(i *Instance, p *facts.Pod, now time.Time) bool {
	if p == nil {
		return !slices.ContainsFunc(s.Pods, func(seen PodVersion) bool { return seen.Name == i.Pod })
	}
	isLost := p.Missing() || p.Terminating || Unix(now)-p.Since >= lostAfter.Seconds()
	return i.Down && (i.Type == ScaleIn || isLost)
}

// indexHasAvailablePod reports whether any pod of the index is available, such as a replacement.
func indexHasAvailablePod(snapshot *facts.Snapshot, set string, index int) bool {
	for _, p := range snapshot.PodsOf(set, index) {
		if p.Available {
			return true
		}
	}
	return false
}

// capUnitOf returns the name under which an index counts against the caps.
func capUnitOf(set string, index int) string { return set + "/" + strconv.Itoa(index) }
