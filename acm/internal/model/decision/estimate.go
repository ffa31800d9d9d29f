package decision

import (
	"slices"
	"strconv"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
)

// lostAfter is how long a pod must have been down before an operator repairs it beyond the cap.
const lostAfter = 30 * time.Second

// Estimated is the state with caps that are estimated from the facts. It is for questions that come without the operator's
// count: a preview, `acm eval`, and an operator that sends no caps.
func (s *State) Estimated(snapshot *facts.Snapshot, flight *Flight, now time.Time) *State {
	taken := map[string][]string{}
	take := func(set string, index int) {
		unit := unitOf(set, index)
		taken[set], taken[""] = append(taken[set], unit), append(taken[""], unit)
	}
	for name := range snapshot.Index().Unavailable.All() {
		if p := snapshot.Pods().Get(name); p != nil && snapshot.EverAvailable(p.Set, p.Index) && !availableElsewhere(snapshot, p.Set, p.Index) {
			take(p.Set, p.Index)
		}
	}
	for _, step := range flight.steps {
		if step.TakesDown() {
			take(step.Set, step.Index)
		}
	}
	for _, units := range taken {
		slices.Sort(units)
	}
	e := *s
	e.Caps, e.Instances = []Cap{{Limit: s.MaxUnavailable, Taken: taken[""]}}, slices.Clone(s.Instances)
	for _, set := range s.Sets {
		e.Caps = append(e.Caps, Cap{Set: set.Name, Limit: set.MaxUnavailable, Taken: taken[set.Name]})
	}
	for n := range e.Instances {
		i := &e.Instances[n]
		p := snapshot.Pods().Get(i.Pod)
		i.Down = p != nil && !p.Serves() && !i.OutOfService
		if i.TakesDown() {
			i.CapUnit, i.CapExempt = unitOf(i.Set, i.Index), s.nothingToLose(i, p, now)
		}
	}
	return &e
}

func (s *State) nothingToLose(i *Instance, p *facts.Pod, now time.Time) bool {
	if p == nil {
		return !slices.ContainsFunc(s.Pods, func(seen PodVersion) bool { return seen.Name == i.Pod })
	}
	return i.Down && (i.Type == ScaleIn || p.Missing() || p.Terminating || Unix(now)-p.Since >= lostAfter.Seconds())
}

func availableElsewhere(snapshot *facts.Snapshot, set string, index int) bool {
	for _, p := range snapshot.PodsOf(set, index) {
		if p.Available {
			return true
		}
	}
	return false
}

func unitOf(set string, index int) string { return set + "/" + strconv.Itoa(index) }
