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

// deferredAnswer describes the facts on which the last answer deferred a step.
type deferredAnswer struct {
	// content is the snapshot's Content, and faults is its faultSummary.
	content uint64
	faults  string
	// fresh is nil if the policy was no longer found.
	fresh *freshness
}

// disarmNotification stops notifications while a request is being decided.
func (ev *Evaluator) disarmNotification() {
	ev.notifyMu.Lock()
	defer ev.notifyMu.Unlock()
	ev.deferred = nil
}

// armNotification requests one notification for when the facts change, if the answer deferred a step and facts could change that. They
// cannot while there is no bundle, or while a new leader waits for old approvals to expire.
func (ev *Evaluator) armNotification(s *decision.State, a decision.Answer) {
	if ev.answeredFrom == nil {
		return
	}
	deferred := false
	for i := range a.Decisions {
		d := &a.Decisions[i]
		if d.Verdict == decision.Defer && d.Reasons[0].Code != decision.CodeSessionNew {
			deferred = true
			break
		}
	}
	if !deferred {
		return
	}
	w := &deferredAnswer{content: ev.answeredFrom.Content()}
	if policy, fault := ev.Policies.Policy(s.Application.Policy); fault == nil {
		fresh := newFreshness(policy.Manifest(), s, ev.answeredFrom, ev.flight.changedAt, ev.Clock.Now())
		w.fresh = &fresh
		w.faults = fresh.faultSummary(ev.answeredFrom)
	}
	ev.notifyMu.Lock()
	ev.deferred = w
	ev.notifyMu.Unlock()
	ev.Published(ev.Facts.Snapshot())
}

// Published is called with each new snapshot. It notifies if a deferred step may now get another decision, at most once until the next
// request.
func (ev *Evaluator) Published(s *facts.Snapshot) {
	ev.notifyMu.Lock()
	w := ev.deferred
	changed := w != nil && (s.Content() != w.content || w.freshnessChanged(s, ev))
	if !changed {
		ev.notifyMu.Unlock()
		return
	}
	ev.deferred = nil
	ev.notifyMu.Unlock()
	ev.Notify(CauseFacts)
}

// freshnessChanged reports whether the collectors' faults differ from those at the time of the answer.
func (w *deferredAnswer) freshnessChanged(s *facts.Snapshot, ev *Evaluator) bool {
	if w.fresh == nil {
		return false
	}
	fresh := *w.fresh
	fresh.now = ev.Clock.Now()
	return fresh.faultSummary(s) != w.faults
}

// BundleChanged notifies the watchers of a new revision, or of a bundle error that began or ended.
func (ev *Evaluator) BundleChanged() { ev.Notify(CauseBundle) }
