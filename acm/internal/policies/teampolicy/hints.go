package teampolicy

import (
	"reflect"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/operator/api/connection"
)

// knownHints are the hints of one load of a bundle.
type knownHints struct {
	// loaded is the pointer in that load's manifest. hints is the earliest pointer to an equal value.
	loaded, hints *connection.Hints
}

// hintsOf returns a bundle's connection hints, or nil. It returns the same pointer while the hints stay equal, so an edit of the rules
// restarts no collector.
func (r *Registry) hintsOf(name string) *connection.Hints {
	loaded, _ := r.o.Bundles.LastGood(name)
	if loaded == nil || loaded.Bundle.Manifest.Connection == nil {
		return nil
	}
	now := knownHints{loaded.Bundle.Manifest.Connection, loaded.Bundle.Manifest.Connection}
	stored, _ := r.hints.LoadOrStore(name, now)
	was := stored.(knownHints)
	if was.loaded == now.loaded {
		return was.hints
	}
	if reflect.DeepEqual(was.hints, now.hints) {
		now.hints = was.hints
	}
	r.hints.Store(name, now)
	return now.hints
}

// accessOf returns the access of a Policy, with the hints of the bundle that it extends.
func (r *Registry) accessOf(s *state) access {
	c := access{registry: r, limited: true, spec: s.connection}
	if s.good != nil {
		c.hints = r.hintsOf(s.good.spec.Extends)
		c.portGiven = setsPort(s.good.loaded.Policy)
	}
	return c
}

// setsPort reports whether the manifest sets the port of a database's collector.
func setsPort(p contract.Policy) bool {
	for name, c := range p.Manifest().Collectors {
		if bundle.AsksASystem(name) && c.Settings["port"] != nil {
			return true
		}
	}
	return false
}
