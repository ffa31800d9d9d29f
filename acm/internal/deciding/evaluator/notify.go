package evaluator

import (
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Causes of a notification.
const (
	CauseFacts  = "facts"
	CauseBundle = "bundle"
)

// waiting is what the last answer left undecided, and on what it was based.
type waiting struct {
	content uint64
	status  string
	fresh   *freshness
}

// disarm stops notifying while a request is being decided.
func (ev *Evaluator) disarm() {
	ev.notifying.Lock()
	defer ev.notifying.Unlock()
	ev.waiting = nil
}

// arm asks for a notification once facts change, if the answer left anybody waiting and facts could change it: not while a new
// leader waits for old approvals to run out, nor without a bundle.
func (ev *Evaluator) arm(s *decision.State, a decision.Answer) {
	if ev.based == nil {
		return
	}
	deferred := false
	for i := range a.Decisions {
		deferred = deferred || a.Decisions[i].Verdict == decision.Defer && a.Decisions[i].Reasons[0].Code != decision.CodeSessionNew
	}
	if !deferred {
		return
	}
	w := &waiting{content: ev.based.Content()}
	if policy, fault := ev.Policies.Policy(s.Application.Policy); fault == nil {
		fresh := newFreshness(policy.Manifest(), s, ev.based, ev.flight.changedAt, ev.Clock.Now())
		w.fresh = &fresh
		w.status = fresh.status(ev.based)
	}
	ev.notifying.Lock()
	ev.waiting = w
	ev.notifying.Unlock()
	ev.Published(ev.Facts.Snapshot())
}

// Published takes note of a newer snapshot and notifies when a deferred instance may fare better now:
// at most once until the next request.
func (ev *Evaluator) Published(s *facts.Snapshot) {
	ev.notifying.Lock()
	w := ev.waiting
	if w == nil || s.Content() == w.content && !w.opened(s, ev) {
		ev.notifying.Unlock()
		return
	}
	ev.waiting = nil
	ev.notifying.Unlock()
	ev.Notify(CauseFacts)
}

// opened says whether a gate stands otherwise than when the answer was given.
func (w *waiting) opened(s *facts.Snapshot, ev *Evaluator) bool {
	if w.fresh == nil {
		return false
	}
	fresh := *w.fresh
	fresh.now = ev.Clock.Now()
	return fresh.status(s) != w.status
}

// BundleChanged notifies: another revision, or a bundle error that came or went.
func (ev *Evaluator) BundleChanged() { ev.Notify(CauseBundle) }
