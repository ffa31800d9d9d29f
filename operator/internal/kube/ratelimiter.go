package kube

import (
	"sync"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
)

// entryInterval lengthens the interval for each entry of a written list. An entry costs the API server half a
// millisecond, which it needs for the pods during a large rollout.
const entryInterval = 20 * time.Millisecond

// All keys share a token bucket of globalBurst and globalQPS. A key that gets no token retries after crowdedRetry, and waits for
// crowdedInterval at most. Otherwise hundreds of sets that roll would write nine statuses for each pod.
const (
	globalBurst     = 200
	globalQPS       = 2
	crowdedRetry    = 5 * time.Second
	crowdedInterval = time.Minute
)

// RateLimiter lets something happen for a key at most once an interval. Safe for concurrent use.
type RateLimiter struct {
	clock    clock.PassiveClock
	interval time.Duration
	all      *rate.Limiter

	mu   sync.Mutex
	last map[types.NamespacedName]time.Time
}

// NewRateLimiter allows one event for each key and interval.
func NewRateLimiter(c clock.PassiveClock, interval time.Duration) *RateLimiter {
	return &RateLimiter{clock: c, interval: interval, all: rate.NewLimiter(globalQPS, globalBurst), last: map[types.NamespacedName]time.Time{}}
}

// Sooner returns the shorter of two delays. One that is not positive does not count.
func Sooner(a, b time.Duration) time.Duration {
	switch {
	case a <= 0:
		return max(0, b)
	case b <= 0:
		return a
	}
	return min(a, b)
}

// Wait returns how long to wait for the key's next turn; 0 when it is now. An object with a long list of entries has its turn less
// often. For such an object, the first call also starts the interval.
func (p *RateLimiter) Wait(key types.NamespacedName, entries int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, known := p.last[key]
	interval := max(p.interval, time.Duration(entries)*entryInterval)
	switch {
	case !known && interval == p.interval:
		return 0
	case !known: // a long list changes again at once, so its first write waits too
		p.last[key] = p.clock.Now()
		return interval
	case p.all.TokensAt(p.clock.Now()) < 1 && p.clock.Since(last) < crowdedInterval:
		return crowdedRetry
	}
	return max(0, interval-p.clock.Since(last))
}

// Take uses up the key's turn. Call it before the write: while a slow API server answers, all workers would share one turn.
func (p *RateLimiter) Take(key types.NamespacedName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last[key] = p.clock.Now()
	p.all.AllowN(p.last[key], 1)
}

// Forget drops a key that is gone.
func (p *RateLimiter) Forget(key types.NamespacedName) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.last, key)
}
