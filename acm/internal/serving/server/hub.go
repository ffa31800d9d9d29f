package server

import (
	"slices"
	"sync"

	"assent.dev/assent/acm/internal/model/decision"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// hub passes the notifications of one application to its watchers. A slow watcher gets only the newest notification:
// one new request covers any number of changes.
type hub struct {
	mu sync.Mutex
	// watchers are in the order in which they came.
	watchers []*watcher
	// missed is the last notification that nobody watched for. After a restart, an operator's first request may come before
	// its stream does.
	missed string
}

type watcher struct {
	policy string
	// operator: the watcher may have steps approved, so its policy is the application's.
	operator bool
	// reports: the operator at the end of this stream sends its state when a preview needs it.
	reports       bool
	notifications chan string
}

func (h *hub) send(cause string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.watchers) == 0 {
		h.missed = cause
	}
	for _, w := range h.watchers {
		select {
		case <-w.notifications:
		default:
		}
		w.notifications <- cause
	}
}

// watches says whether any watcher has named such a policy.
func (h *hub) watches(such func(policy string) bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.watchers, func(w *watcher) bool { return such(w.policy) })
}

// operator says whether an operator watches now, and which policy the newest has named.
func (h *hub) operator() (policy string, watches bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range slices.Backward(h.watchers) {
		if w.operator {
			return w.policy, true
		}
	}
	return "", false
}

// requestState asks the application's operator for a request. It is false when no operator would send one.
func (s *Server) requestState(k key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hubs[k]
	if h == nil || !slices.ContainsFunc(h.watchers, func(w *watcher) bool { return w.reports }) {
		return false
	}
	h.send(acmv1.CausePreview)
	return true
}

// join adds a watcher until leave is called.
func (s *Server) join(ref decision.ApplicationRef, operator, reports bool) (notifications <-chan string, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k, w := keyOf(ref), &watcher{policy: ref.Policy, operator: operator, reports: reports, notifications: make(chan string, 1)}
	if a := s.applications[k]; a != nil && operator {
		a.named(ref)
	}
	h := s.hubOf(k)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watchers = append(h.watchers, w)
	if h.missed != "" {
		w.notifications <- h.missed
		h.missed = ""
	}
	return w.notifications, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		h.mu.Lock()
		h.watchers = slices.DeleteFunc(h.watchers, func(other *watcher) bool { return other == w })
		h.mu.Unlock()
		s.dropUnusedHub(k)
	}
}

// hubOf gives the application's hub, which lives while the application or a watcher does. The caller holds s.mu.
func (s *Server) hubOf(k key) *hub {
	if s.hubs[k] == nil {
		s.hubs[k] = &hub{}
	}
	return s.hubs[k]
}

// dropUnusedHub needs s.mu, without which no watcher comes or goes.
func (s *Server) dropUnusedHub(k key) {
	if s.applications[k] == nil && len(s.hubs[k].watchers) == 0 {
		delete(s.hubs, k)
	}
}
