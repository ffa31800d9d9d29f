package teampolicy

import (
	"reflect"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/operator/api/connection"
)

// knownHints are those of one load of a bundle.
type knownHints struct {
	of, hints *connection.Hints
}

// hintsOf gives the same pointer while a bundle's hints say the same, so an edit of its rules restarts no collector.
func (r *Registry) hintsOf(name string) *connection.Hints {
	loaded, _ := r.o.Bundles.LastGood(name)
	if loaded == nil || loaded.Bundle.Manifest.Connection == nil {
		return nil
	}
	now := knownHints{loaded.Bundle.Manifest.Connection, loaded.Bundle.Manifest.Connection}
	stored, _ := r.hints.LoadOrStore(name, now)
	was := stored.(knownHints)
	if was.of == now.of {
		return was.hints
	}
	if reflect.DeepEqual(was.hints, now.hints) {
		now.hints = was.hints
	}
	r.hints.Store(name, now)
	return now.hints
}

// accessOf has the hints of the bundle that a Policy extends.
func (r *Registry) accessOf(s *state) access {
	c := access{registry: r, limited: true, spec: s.connection}
	if s.good != nil {
		c.hints, c.portGiven = r.hintsOf(s.good.spec.Extends), givesPort(s.good.loaded.Policy)
	}
	return c
}

func givesPort(p contract.Policy) bool {
	for name, c := range p.Manifest().Collectors {
		if bundle.AsksASystem(name) && c.Settings["port"] != nil {
			return true
		}
	}
	return false
}
