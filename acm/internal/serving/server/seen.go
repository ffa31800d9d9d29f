package server

import (
	"context"
	"time"

	"assent.dev/assent/acm/internal/deciding/decisioncache"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Seen is what this replica knows of an application. Nothing in it may be changed.
type Seen struct {
	Application decision.ApplicationRef
	// LastRequest is zero, and State is nil, until an operator has asked.
	LastRequest time.Time
	State       *decision.State
	// Facts is nil for an application that an operator only watches: nothing is collected for it.
	Facts *facts.Snapshot
}

// Seen lists this replica's applications in no particular order. It does not wait for a request that is being decided.
func (s *Server) Seen() []Seen {
	var all []Seen
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range s.applications {
		ref, asked := a.reference()
		all = append(all, Seen{Application: ref, LastRequest: asked, State: a.state.Load(), Facts: a.facts.Snapshot()})
	}
	for k, h := range s.hubs {
		if policy, watched := h.operator(); watched && s.applications[k] == nil {
			all = append(all, Seen{Application: decision.ApplicationRef{Cluster: k.cluster, Namespace: k.namespace, Name: k.name, Policy: policy}})
		}
	}
	return all
}

// Recent are the decisions that this replica keeps.
func (s *Server) Recent() *decisioncache.Decisions { return s.recent }

// AdmitReplica is nil if the caller may read every application, as a replica may; else PermissionDenied.
func (s *Server) AdmitReplica(ctx context.Context) error {
	return s.allow(namesOf(ctx), "*", "*", false)
}
