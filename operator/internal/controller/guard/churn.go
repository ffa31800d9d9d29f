package guard

import (
	"time"

	"assent.dev/assent/proto/quota"
)

const (
	// A namespace churns once more than churnBurst of its workloads and stand-ins were deleted, each within churnPause of the last.
	churnBurst = 20
	churnPause = 10 * time.Second
	// churnGather is how long changes are batched in a namespace that churns. The API server holds the pods of a labeled StatefulSet meanwhile.
	churnGather = 5 * time.Second
)

// churn slows down a namespace that creates and deletes sets in a loop. Each set costs about a hundred requests to the API server,
// which all teams share. A namespace that only grows or rolls is never slowed. The zero value is ready, and safe for concurrent use.
type churn struct{ streaks quota.Table[streak] }

// streak counts the deletions in a namespace since its last pause.
type streak struct {
	gone int
	last time.Time
}

func (s streak) hasEnded(now time.Time) bool { return now.Sub(s.last) > churnPause }

// noteDeletion counts a deleted workload or stand-in.
func (c *churn) noteDeletion(namespace string, now time.Time) {
	c.streaks.Update(namespace, now, func(s *streak) {
		if s.hasEnded(now) {
			s.gone = 0
		}
		s.gone = s.gone + 1
		s.last = now
	})
}

// gatherFor returns how long changes in the namespace are batched.
func (c *churn) gatherFor(namespace string, now time.Time) time.Duration {
	delay := coalesceFor
	c.streaks.Update(namespace, now, func(s *streak) {
		if s.gone > churnBurst && !s.hasEnded(now) {
			delay = churnGather
		}
	})
	return delay
}
