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
func (s *Server) Seen() []Seen { return s.seenOf(applicationKey{}) }

// seenOf is Seen for the applications that the key covers.
func (s *Server) seenOf(wanted applicationKey) []Seen {
	var all []Seen
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.keysOfHubs(wanted) {
		if a := s.applications[k]; a != nil {
			ref, lastRequest := a.refAndLastRequest()
			all = append(all, Seen{Application: ref, LastRequest: lastRequest, State: a.state.Load(), Facts: a.facts.Snapshot()})
		} else if policy, watched := s.hubs[k].operatorPolicy(); watched {
			all = append(all, Seen{Application: decision.ApplicationRef{Cluster: k.cluster, Namespace: k.namespace, Name: k.name, Policy: policy}})
		}
	}
	return all
}

// Recent returns the decisions that this replica has cached.
func (s *Server) Recent() *decisioncache.Decisions { return s.recent }

// AdmitReplica returns PermissionDenied unless the caller may read every application, as a replica may.
func (s *Server) AdmitReplica(ctx context.Context) error {
	return s.checkAccess(clientNames(ctx), "*", "*", false)
}
