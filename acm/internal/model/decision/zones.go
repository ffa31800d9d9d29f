package decision

import "assent.dev/assent/acm/internal/model/facts"

// zoneSpread counts the wanted pods of one set by zone.
type zoneSpread struct {
	// zones counts pods by zone.
	zones map[string]int
	// unplaced counts the pods without a known zone. They are missing or not scheduled, or their node has no zone.
	unplaced int
}

// countPodsByZone returns the zoneSpread of each set, in one pass over all pods.
func countPodsByZone(s *facts.Snapshot) map[string]*zoneSpread {
	spreads := map[string]*zoneSpread{}
	for _, p := range s.Pods().All() {
		if !s.Wanted(p.Set, p.Index) {
			continue
		}
		of := spreads[p.Set]
		if of == nil {
			of = &zoneSpread{zones: map[string]int{}}
			spreads[p.Set] = of
		}
		if p.Zone == "" {
			of.unplaced++
		} else {
			of.zones[p.Zone]++
		}
	}
	return spreads
}

// targetZones returns input.target.zones, which counts the zones of the set's other wanted pods. p is the target's facts, or nil.
func (d *derivation) targetZones(p *facts.Pod) *TargetZones {
	t := &TargetZones{}
	inTargetZone := 0
	if of := d.View.zoneSpreads()[d.step.Set]; of != nil {
		t.Left, t.Unplaced = len(of.zones), of.unplaced
		if p != nil {
			inTargetZone = of.zones[p.Zone]
		}
	}
	counted := p != nil && d.snapshot.Wanted(p.Set, p.Index)
	switch {
	case p == nil || p.Zone == "":
		if counted {
			t.Unplaced--
		}
		return t
	case counted && inTargetZone == 1:
		t.Left--
	}
	if counted {
		inTargetZone--
	}
	last := inTargetZone == 0
	t.Last = &last
	return t
}
