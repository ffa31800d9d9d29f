package guard

import (
	"maps"
	"sync"
	"time"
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
type churn struct {
	mu      sync.Mutex
	streaks map[string]streak
}

// streak is how many have gone in a namespace since its last pause.
type streak struct {
	gone int
	last time.Time
}

func (s streak) over(now time.Time) bool { return now.Sub(s.last) > churnPause }

// note counts one that has gone.
func (c *churn) note(namespace string, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streaks == nil {
		c.streaks = map[string]streak{}
	}
	maps.DeleteFunc(c.streaks, func(_ string, s streak) bool { return s.over(now) })
	c.streaks[namespace] = streak{c.streaks[namespace].gone + 1, now}
}

// gatherFor is how long a change in the namespace waits for others.
func (c *churn) gatherFor(namespace string, now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.streaks[namespace]; s.gone > churnBurst && !s.over(now) {
		return churnGather
	}
	return coalesceFor
}
