package maintain

import (
	"maps"
	"slices"

	"assent.dev/assent/operator/internal/model/podstate"
)

// preemptionsOn returns a finding if a successor may preempt pods of other nodes. The scheduler deletes those past any PDB or policy.
func (s *survey) preemptionsOn(node string) []finding {
	mayPreempt := func(r *resident) bool { return r.successorNeedsNode && r.preemptsBelow() > s.lowestPriority }
	if s.nodesUnknown || !slices.ContainsFunc(s.on[node], mayPreempt) {
		return nil
	}
	d := s.newDrainModel(node, true)
	for number := range minRehearsals {
		t := d.newRehearsal(number)
		t.playToEnd()
		var victims []*resident
		for r := range t.removed {
			if r.node != node && !slices.Contains(slices.Collect(maps.Values(t.candidates)), r) {
				victims = append(victims, r)
			}
		}
		if len(victims) > 0 {
			f := unknownFinding("The pods of node %s may preempt %s, which no PDB prevents, and which may not come back. Add a node, or make room on another.",
				node, listPods(victims))
			return []finding{f.about(node, victims...)}
		}
	}
	return nil
}

// returnFindings returns a finding if a stranded pod may not fit its node once that is back. Pods that are Pending already may come first.
func (s *survey) returnFindings(node string, drained *moves) []finding {
	waiting := slices.DeleteFunc(slices.Clone(drained.stranded), func(r *resident) bool { return r.getsNewVolumes || !podstate.Ready(r.Pod) })
	if len(waiting) == 0 {
		return nil
	}
	n := s.byName[node]
	m := drained.clone()
	m.closed = nil
	for r := range m.to {
		m.requestedOn(n).Subtract(r.occupies)
	}
	place := func(r *resident) bool {
		fits := s.takesPod(n, r, m)
		if fits {
			m.to[r] = n
			m.requestedOn(n).Add(r.requests)
		}
		return fits
	}
	for _, rival := range s.unscheduled {
		isSibling := func(r *resident) bool { return r.workloadID() == rival.workloadID() }
		if !slices.ContainsFunc(waiting, isSibling) && rival.isEligibleFor(n) {
			place(rival)
		}
	}
	for before := 0; len(waiting) != before; { // a pod may need another one beside it
		before = len(waiting)
		waiting = slices.DeleteFunc(waiting, place)
	}
	if len(waiting) == 0 {
		return nil
	}
	f := noteFinding("No other node can take %s, and node %s may not either once it is back: a Pending pod may take the room, or a rule no longer allows it. Add a node.",
		listPods(waiting), node)
	f.Unknown = !s.notInstalled // kubectl drain does not wait for a successor
	return []finding{f.about(node, waiting...)}
}
