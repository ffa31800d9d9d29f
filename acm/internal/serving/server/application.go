package server

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/deciding/evaluator"
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

const (
	// idleAfter is how long an application keeps its collectors after the last call about it.
	idleAfter = time.Hour
	// idleAfterBackground replaces idleAfter after a background preview. Those repeat forever, and must not keep every database polled.
	idleAfterBackground = 10 * time.Second
	// retireEvery is how often the server looks for idle applications.
	retireEvery = 5 * time.Second
)

// applicationKey identifies an application. It leaves out the policy, which may change.
type applicationKey struct{ cluster, namespace, name string }

func keyOf(a decision.ApplicationRef) applicationKey {
	return applicationKey{a.Cluster, a.Namespace, a.Name}
}

// application is one application for which this process collects facts. An operator has named it and its policy.
type application struct {
	evaluator *evaluator.Evaluator
	facts     contract.Facts
	hub       *hub
	stop      func()
	// lastAsked is the time of the last request, or of the last preview of its own policy.
	lastAsked atomic.Pointer[time.Time]
	// previewedInBackground is the time of the last background preview, which does not count for lastAsked.
	previewedInBackground atomic.Pointer[time.Time]
	// state is the last request that was answered. The console shows it.
	state atomic.Pointer[decision.State]

	mu  sync.Mutex
	ref decision.ApplicationRef
	// lastRequest is when an operator last called Evaluate. It is zero if the operator only watches, and a preview or GetApplication
	// has started the application.
	lastRequest time.Time
}

// applicationForRequest finds or starts the application of an operator's request. It records the call under s.mu, so the application
// cannot be retired meanwhile.
//
// A request without steps that follows a background preview only reports the state for that preview. It keeps the collectors running
// only as long as the preview does.
func (s *Server) applicationForRequest(state *decision.State) *application {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.applications[keyOf(state.Application)]
	onlyReports := a != nil && len(state.Instances) == 0 && a.recentlyPreviewed(s.o.Clock.Now())
	if !onlyReports {
		return s.markAskedLocked(state.Application)
	}
	a.previewedInBackground.Store(new(s.o.Clock.Now())) // it must not be retired while the request is answered
	return a
}

// recentlyPreviewed reports whether the last background preview was less than idleAfterBackground ago.
func (a *application) recentlyPreviewed(now time.Time) bool {
	return now.Sub(*a.previewedInBackground.Load()) < idleAfterBackground
}

// applicationForPreview returns the application, or nil. own reports whether ref has the policy that the operator named last. Only a
// preview of that policy starts an application that the operator merely watches, and delays its retirement: by idleAfter, or by
// idleAfterBackground for a background preview.
func (s *Server) applicationForPreview(ref decision.ApplicationRef, background bool) (a *application, own bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := keyOf(ref)
	a = s.applications[k]
	if a != nil {
		named, _ := a.refAndLastRequest()
		own = named == ref
	} else if h := s.hubs[k]; h != nil {
		policy, watched := h.operatorPolicy()
		own = watched && policy == ref.Policy
	}
	switch {
	case own && background:
		a = s.findOrStartLocked(ref)
		a.previewedInBackground.Store(new(s.o.Clock.Now()))
	case own:
		a = s.markAskedLocked(ref)
	}
	return a, own
}

// markAskedLocked finds or starts the application, and records that it was asked about now. The caller holds s.mu.
func (s *Server) markAskedLocked(ref decision.ApplicationRef) *application {
	a := s.findOrStartLocked(ref)
	a.lastAsked.Store(new(s.o.Clock.Now()))
	return a
}

// findOrStartLocked returns the application, and starts its collectors and evaluator if it is new. The caller holds s.mu. It must
// record the time of its call before it unlocks, or a new application is retired at once.
func (s *Server) findOrStartLocked(ref decision.ApplicationRef) *application {
	k := keyOf(ref)
	if a := s.applications[k]; a != nil {
		return a
	}
	a := &application{ref: ref, hub: s.hubOf(k)}
	a.lastAsked.Store(&time.Time{})
	a.previewedInBackground.Store(&time.Time{})
	// Facts may be published before the evaluator exists.
	var started atomic.Pointer[evaluator.Evaluator]
	source, closeSource := s.o.Facts(ref, func(snapshot *facts.Snapshot) {
		if e := started.Load(); e != nil {
			e.Published(snapshot)
		}
	})
	a.facts = source
	a.evaluator = evaluator.New(s.evaluatorDeps(ref.Namespace, source, a.hub.notifyWatchers))
	started.Store(a.evaluator)
	a.stop = closeSource
	s.applications[k] = a
	return a
}

func (s *Server) evaluatorDeps(namespace string, source contract.Facts, notify func(cause string)) evaluator.Deps {
	return evaluator.Deps{
		Policies: s.PoliciesIn(namespace), Facts: source, Clock: s.o.Clock, Log: s.log, NewID: s.o.NewID, Notify: notify,
		ExpiresAfter: s.o.ExpiresAfter, BatchTimeout: s.o.BatchTimeout, DrainUnseenAfter: s.o.DrainUnseenAfter,
	}
}

// runRetireLoop retires idle applications until the server stops.
func (s *Server) runRetireLoop(ticker clock.Ticker) {
	defer ticker.Stop()
	for {
		select {
		case <-s.stopping.Done():
			return
		case <-ticker.C():
			s.retireIdle()
		}
	}
}

// retireIdle removes the applications without a recent call, and stops their collectors.
func (s *Server) retireIdle() {
	var idle []*application
	s.mu.Lock()
	for k, a := range s.applications {
		askedLately := s.o.Clock.Since(*a.lastAsked.Load()) < idleAfter
		if !askedLately && !a.recentlyPreviewed(s.o.Clock.Now()) {
			delete(s.applications, k)
			s.dropUnusedHub(k)
			ref, _ := a.refAndLastRequest()
			s.recent.Forget(ref)
			idle = append(idle, a)
		}
	}
	s.mu.Unlock()
	for _, a := range idle {
		a.stop()
	}
}

// recordRequest stores the policy and the time of an operator's request. Only an operator determines an application's policy.
func (a *application) recordRequest(ref decision.ApplicationRef, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ref = ref
	a.lastRequest = now
}

// setRef stores the policy that an operator watches. The operator opens a new stream when a set changes its policy.
func (a *application) setRef(ref decision.ApplicationRef) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ref = ref
}

func (a *application) refAndLastRequest() (decision.ApplicationRef, time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.ref, a.lastRequest
}

// applicationsSnapshot returns a copy of s.applications, which the caller may use without s.mu.
func (s *Server) applicationsSnapshot() map[applicationKey]*application {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.applications)
}
