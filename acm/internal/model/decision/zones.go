package decision

import "assent.dev/assent/acm/internal/model/facts"

// spread is where the pods of one set are, of those that should exist.
type spread struct {
	// zones counts pods by zone.
	zones map[string]int
	// unplaced have no known zone: they are missing or not scheduled, or their node has none.
	unplaced int
}

// newSpreads looks at every pod once; the result is by set.
func newSpreads(s *facts.Snapshot) map[string]*spread {
	spreads := map[string]*spread{}
	for _, p := range s.Pods().All() {
		if !s.Wanted(p.Set, p.Index) {
			continue
		}
		of := spreads[p.Set]
		if of == nil {
			of = &spread{zones: map[string]int{}}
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

// zones tells where the set's other pods are; p is the target as seen, or nil.
func (d *derivation) zones(p *facts.Pod) *TargetZones {
	t := &TargetZones{}
	here := 0
	if of := d.View.spreads()[d.step.Set]; of != nil {
		t.Left, t.Unplaced = len(of.zones), of.unplaced
		if p != nil {
			here = of.zones[p.Zone]
		}
	}
	counted := p != nil && d.snapshot.Wanted(p.Set, p.Index)
	switch {
	case p == nil || p.Zone == "":
		if counted {
			t.Unplaced--
		}
		return t
	case counted && here == 1:
		t.Left--
	}
	if counted {
		here--
	}
	last := here == 0
	t.Last = &last
	return t
}
