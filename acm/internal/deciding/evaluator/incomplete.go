package evaluator

import (
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// completeRequest fills in what only the operator's requests have. A preview and acm eval get caps that are estimated from the facts.
// A preview before the first request gets a history that begins now.
func completeRequest(s *decision.State, snapshot *facts.Snapshot, flight *decision.Flight, now time.Time) *decision.State {
	if len(s.Caps) == 0 {
		s = s.Estimated(snapshot, flight, now)
	}
	if s.History == nil {
		s = new(*s)
		s.History = &decision.History{Since: decision.Unix(now)}
	}
	return s
}
