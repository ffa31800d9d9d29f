package listing

import "time"

const (
	// slow and manyShards are from where a listing is costly.
	slow       = time.Second
	manyShards = 200

	// limitPerTimeout times the collector's timeout_seconds is how long a listing may take.
	limitPerTimeout = 30
	// shortLimit is the least time for a listing that was quick before, and the time for that of a check.
	shortLimit = 3 * time.Second
	// limitPerTook times the last listing's duration is the time for the next. A server that vanishes then does not cost the whole limit.
	limitPerTook = 4

	// waitingPerTook times a listing's duration is the pause while a step waits. So the database lists for a quarter of the time.
	waitingPerTook = 3
	// idlePerTook and idlePerShard give the pause while no step waits; the longer counts. A shard takes about 150 bytes in a reply.
	idlePerTook  = 100
	idlePerShard = 10 * time.Millisecond
	maxIdlePause = 5 * time.Minute
)

// Result is what one listing has cost. The zero value stands for none.
type Result struct {
	Took   time.Duration
	Shards int
	Failed bool
	// Limit is set if the listing failed for its size. It names the limit and its setting.
	Limit error
}

// IsCostly reports whether the listing should not be repeated every second.
func (r Result) IsCostly() bool {
	return r.Took >= slow || r.Shards > manyShards || r.Limit != nil
}

// LeastPause returns the pause after the listing that not even a new step shortens.
func (r Result) LeastPause() time.Duration {
	if !r.IsCostly() {
		return 0
	}
	return r.Took
}

// Pause returns the time from the end of the listing to the next, unless a new step comes first.
func (r Result) Pause(stepWaits bool) time.Duration {
	switch {
	case !r.IsCostly():
		return 0
	case stepWaits:
		return waitingPerTook * r.Took
	case r.Limit != nil:
		return maxIdlePause
	}
	return min(max(idlePerTook*r.Took, time.Duration(r.Shards)*idlePerShard), maxIdlePause)
}

// nextTimeLimit returns how long the listing after this one may take, given the collector's timeout.
func (r Result) nextTimeLimit(timeout time.Duration) time.Duration {
	if r == (Result{}) || r.Failed {
		return longLimit(timeout)
	}
	return min(max(shortLimit, timeout, limitPerTook*r.Took), longLimit(timeout))
}

func longLimit(timeout time.Duration) time.Duration { return limitPerTimeout * timeout }
