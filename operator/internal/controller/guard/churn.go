package guard

import (
	"time"

	"assent.dev/assent/proto/quota"
)

const (
	// A namespace churns once more than churnBurst of its workloads and stand-ins have gone, each within churnPause of the last.
	churnBurst = 20
	churnPause = 10 * time.Second
	// churnGather is how long its changes are gathered then. The API server holds the pods of a labeled StatefulSet meanwhile.
	churnGather = 5 * time.Second
)

// churn slows down a namespace that creates and deletes sets in a loop. Each set costs about a hundred requests to the API server,
// which all teams share. A namespace that only grows or rolls is never slowed. The zero value is ready, and safe for concurrent use.
type churn struct{ streaks quota.Table[streak] }

// streak is how many have gone in a namespace since its last pause.
type streak struct {
	gone int
	last time.Time
}

func (s streak) over(now time.Time) bool { return now.Sub(s.last) > churnPause }

// note counts one that has gone.
func (c *churn) note(namespace string, now time.Time) {
	c.streaks.Update(namespace, now, func(s *streak) {
		if s.over(now) {
			s.gone = 0
		}
		s.gone, s.last = s.gone+1, now
	})
}

// gatherFor is how long a change in the namespace waits for others.
func (c *churn) gatherFor(namespace string, now time.Time) time.Duration {
	delay := coalesceFor
	c.streaks.Update(namespace, now, func(s *streak) {
		if s.gone > churnBurst && !s.over(now) {
			delay = churnGather
		}
	})
	return delay
}
