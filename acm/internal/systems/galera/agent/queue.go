package agent

import (
	"maps"
	"slices"
	"time"
)

// headStart is how long a member waits for each member that joins before it. That member needs seconds to request its data.
// Receiving the data may take hours, or never end, and is not waited for.
const headStart = 30 * time.Second

// joinQueue lets members join one after another, by name.
//
// Galera 26.4 goes wrong when a second member enters the group before the first has been given a donor. The first does
// not note the new membership. As the second's donor it then ends the transfer too early, and the second hangs with
// "IST didn't contain all write sets".
type joinQueue struct {
	// before has the addresses of the members that join first. They are remembered, because nothing listens there between the
	// end of the agent and the start of the server.
	before map[string]bool
	// since is when the queue last moved; zero while no member runs.
	since time.Time
}

// waitsFor updates the queue from the peers, and returns the addresses of those that must join before this pod.
// It returns nil while no member runs, and once all of them have had their headStart.
func (q *joinQueue) waitsFor(pod string, peers map[string]peer, now time.Time) []string {
	before := map[string]bool{}
	runs := false
	for address, p := range peers {
		switch {
		case p.runs:
			runs = true
		case p.pod > pod: // its agent waits for this one
		case p.pod != "" || p.joins || q.before[address]:
			before[address] = true
		}
	}
	// When one has left the queue, the next one starts, and gets its whole head start.
	if q.since.IsZero() || len(before) < len(q.before) {
		q.since = now
	}
	q.before = before
	if !runs {
		q.since = time.Time{}
		return nil
	}
	if now.Sub(q.since) >= time.Duration(len(before))*headStart {
		return nil
	}
	return slices.Sorted(maps.Keys(before))
}
