package session

import (
	"maps"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/internal/model/approval"
)

// Outcome is the result of an act, which is the API call that an approval allows.
type Outcome string

// Outcomes.
const (
	// Done: the API server accepted the act.
	Done Outcome = "done"
	// Refused: the act did not and can not happen anymore.
	Refused Outcome = "refused"
	// Lost: the act may have happened, or may happen yet.
	Lost Outcome = "unknown"
)

// Approvals is the register in which the controller that records grants and the one that acts on them agree on who
// comes first: a revoked approval cannot begin, and a begun one cannot be revoked. Safe for concurrent use.
type Approvals struct {
	clock clock.PassiveClock

	mu         sync.Mutex
	byDecision map[string]*approval.Tracked
	// byApplication has the same approvals, by decision.
	byApplication map[types.NamespacedName]map[string]*approval.Tracked
}

// NewApprovals returns an empty Approvals.
func NewApprovals(c clock.PassiveClock) *Approvals {
	return &Approvals{clock: c, byDecision: map[string]*approval.Tracked{}, byApplication: map[types.NamespacedName]map[string]*approval.Tracked{}}
}

// Receive registers an approval; one that is registered already stays as it is.
func (a *Approvals) Receive(received approval.Approval) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byDecision[received.Decision] != nil {
		return
	}
	if a.byApplication[received.Application] == nil {
		a.byApplication[received.Application] = map[string]*approval.Tracked{}
	}
	h := &approval.Tracked{Approval: received, Phase: approval.Received}
	a.byDecision[h.Decision] = h
	a.byApplication[h.Application][h.Decision] = h
}

// Record notes that the grant is stored. It never takes a phase back.
func (a *Approvals) Record(decision string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if h := a.byDecision[decision]; h != nil && h.Phase == approval.Received {
		h.Phase = approval.Recorded
	}
}

// Begin marks the approval's act as begun. It returns until when the act may be sent, and false if the approval is not registered, revoked, expired
// or already acted on. While an act is of unknown outcome it may be sent again, unchanged.
func (a *Approvals) Begin(decision string) (time.Time, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.byDecision[decision]
	if h == nil || h.Phase == approval.Acted || h.Expired(a.clock.Now()) {
		return time.Time{}, false
	}
	if h.Phase != approval.Unknown {
		h.Phase = approval.Begun
	}
	return h.Deadline, true
}

// Settle records the outcome of a begun approval's act. After a refusal, the act may begin again until the approval expires. If an earlier
// try has an unknown outcome, a refusal leaves the phase Unknown: the earlier try may still happen.
func (a *Approvals) Settle(decision string, o Outcome) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.byDecision[decision]
	if h == nil {
		return
	}
	switch o {
	case Done:
		h.Phase = approval.Acted
	case Refused:
		if h.Phase == approval.Begun {
			h.Phase = approval.Recorded
		}
	case Lost:
		h.Phase = approval.Unknown
	}
}

// Revoke voids an approval, unless an act may be on its way: then it returns false and changes nothing.
func (a *Approvals) Revoke(decision string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if h := a.byDecision[decision]; h != nil && !h.Revocable() {
		return false
	}
	a.deleteLocked(decision)
	return true
}

// Forget deletes an approval, whatever its phase.
func (a *Approvals) Forget(decision string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.deleteLocked(decision)
}

func (a *Approvals) deleteLocked(decision string) {
	h := a.byDecision[decision]
	if h == nil {
		return
	}
	delete(a.byDecision, decision)
	delete(a.byApplication[h.Application], decision)
	if len(a.byApplication[h.Application]) == 0 {
		delete(a.byApplication, h.Application)
	}
}

// Get returns an approval.
func (a *Approvals) Get(decision string) (approval.Tracked, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	h := a.byDecision[decision]
	if h == nil {
		return approval.Tracked{}, false
	}
	return *h, true
}

// Of lists an application's approvals, ordered by decision.
func (a *Approvals) Of(application types.NamespacedName) []approval.Tracked {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := a.byApplication[application]
	held := make([]approval.Tracked, 0, len(all))
	for _, decision := range slices.Sorted(maps.Keys(all)) {
		held = append(held, *all[decision])
	}
	return held
}
