package server

import (
	"maps"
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
	// missed is the last notification sent without a watcher. After a restart, an operator's first request may come before
	// its stream does.
	missed string
}

type watcher struct {
	policy string
	// isOperator is true if the client may call Evaluate. Its policy is then the application's.
	isOperator bool
	// reportsForPreview is true if the operator at the end of this stream sends its state when a preview needs it.
	reportsForPreview bool
	notifications     chan string
}

// notifyWatchers sends the cause to each watcher, and replaces a notification that the watcher has not read yet. Without watchers, it
// keeps the cause for the next one.
func (h *hub) notifyWatchers(cause string) {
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

// hasWatcherOf reports whether the policy of any watcher matches.
func (h *hub) hasWatcherOf(matches func(policy string) bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.watchers, func(w *watcher) bool { return matches(w.policy) })
}

// operatorPolicy returns the policy of the newest watcher that is an operator. watches is false if there is none.
func (h *hub) operatorPolicy() (policy string, watches bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, w := range slices.Backward(h.watchers) {
		if w.isOperator {
			return w.policy, true
		}
	}
	return "", false
}

// requestState notifies the application's operator that a preview needs its state. It returns false if no watcher would send it.
func (s *Server) requestState(k applicationKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.hubs[k]
	if h == nil || !slices.ContainsFunc(h.watchers, func(w *watcher) bool { return w.reportsForPreview }) {
		return false
	}
	h.notifyWatchers(acmv1.CausePreview)
	return true
}

// addWatcher adds a watcher to the application's hub, until the caller calls leave.
func (s *Server) addWatcher(ref decision.ApplicationRef, isOperator, reportsForPreview bool) (notifications <-chan string, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	k := keyOf(ref)
	w := &watcher{policy: ref.Policy, isOperator: isOperator, reportsForPreview: reportsForPreview, notifications: make(chan string, 1)}
	if a := s.applications[k]; a != nil && isOperator {
		a.setRef(ref)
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

// hubOf finds or creates the application's hub, which exists as long as the application or a watcher does. The caller holds s.mu.
func (s *Server) hubOf(k applicationKey) *hub {
	if s.hubs[k] == nil {
		s.hubs[k] = &hub{}
		s.hubsInCluster[k.cluster]++
	}
	return s.hubs[k]
}

// keysOfHubs returns the keys of the hubs that wanted covers. Each preview asks for one name, so that must not visit all hubs.
// The caller holds s.mu.
func (s *Server) keysOfHubs(wanted applicationKey) (keys []applicationKey) {
	if wanted.name == "" {
		return slices.Collect(maps.Keys(s.hubs))
	}
	for cluster := range s.hubsInCluster {
		k := applicationKey{cluster: cluster, namespace: wanted.namespace, name: wanted.name}
		if s.hubs[k] != nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// dropUnusedHub deletes a hub that has neither an application nor watchers. The caller holds s.mu, so no watcher is added or removed
// meanwhile.
func (s *Server) dropUnusedHub(k applicationKey) {
	if s.applications[k] != nil || len(s.hubs[k].watchers) > 0 {
		return
	}
	delete(s.hubs, k)
	s.hubsInCluster[k.cluster]--
	if s.hubsInCluster[k.cluster] == 0 {
		delete(s.hubsInCluster, k.cluster)
	}
}
