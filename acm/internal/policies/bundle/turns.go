package bundle

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"k8s.io/utils/clock"
)

const (
	// slice is how long a load's tests run before another load may have the turn.
	slice = 20 * time.Millisecond
	// longestTurn takes the turn from a load that cannot pause, such as in the compiler or in one built-in.
	longestTurn = 5 * time.Second
	// patience is how much of the turn a bundle's tests may have had before the ACM gets ready without that bundle.
	patience = 2 * time.Second
	// A load that replaces a slow one rests restFactor times as long as it has run, its compilation included. Endless tests that are
	// edited again and again then take a tenth of a CPU. Other loads never rest: on a busy node the tests of a good bundle are slow too.
	restFactor = 9
	// longestRest bounds how long the next edit of that folder waits for it.
	longestRest = 5 * time.Second
)

// system is the real clock. Loads take real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// turns let one load run at a time, so that all loads together take one CPU from the decisions. The load that has run
// least comes first: a new edit does not wait for tests that never end, however many bundles have such tests.
type turns struct {
	longest, patience time.Duration
	sleep             func(time.Duration)

	mu      sync.Mutex
	holder  *turn
	waiting []*turn
}

// turn is one load's share. One goroutine at a time uses it.
type turn struct {
	of *turns
	// slow is called when the load has used up the patience of those who wait for all bundles, and perhaps again later.
	slow  func()
	given chan struct{}
	rests bool
	// since is when the turn was last given, and used how long the load had it before.
	since time.Time
	used  time.Duration
	limit clock.Timer
}

// join gives a load its share. One that replaces a slow load begins as slow, or each edit would buy another full CPU.
func (all *turns) join(slow func(), wasSlow bool) *turn {
	t := &turn{of: all, slow: slow, given: make(chan struct{}, 1)}
	if wasSlow {
		t.used, t.rests = all.patience, true
	}
	return t
}

// take waits for the turn, or for the end of ctx. Either way leave must follow.
func (t *turn) take(ctx context.Context) {
	t.of.mu.Lock()
	t.of.waiting = append(t.of.waiting, t)
	t.of.passOn(t)
	t.of.mu.Unlock()
	select {
	case <-t.given:
	case <-ctx.Done():
	}
	t.since = system.Now()
	t.limit = system.AfterFunc(t.of.longest, func() {
		t.of.remove(t, false)
		t.slow()
	})
}

// pause lets others go first once the slice is over.
func (t *turn) pause(ctx context.Context) {
	ran := system.Since(t.since)
	if ran < slice || ctx.Err() != nil {
		return
	}
	if t.count(); t.used >= t.of.patience {
		t.slow()
	}
	if t.rests {
		t.of.remove(t, false)
		t.of.sleep(min(restFactor*ran, longestRest))
	}
	t.take(ctx)
}

func (t *turn) leave() {
	t.of.remove(t, true)
	t.count()
}

func (t *turn) count() {
	t.limit.Stop()
	t.used += system.Since(t.since)
}

// remove takes the turn from a load, and with gone its place in the queue.
func (all *turns) remove(t *turn, gone bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if gone {
		all.waiting = slices.DeleteFunc(all.waiting, func(other *turn) bool { return other == t })
	}
	all.passOn(t)
}

// passOn gives the turn to the next load, unless another load than from has it. The caller holds the lock.
func (all *turns) passOn(from *turn) {
	if all.holder != nil && all.holder != from {
		return
	}
	if all.holder = nil; len(all.waiting) == 0 {
		return
	}
	next := slices.MinFunc(all.waiting, func(a, b *turn) int { return cmp.Compare(a.used, b.used) })
	all.holder, all.waiting = next, slices.DeleteFunc(all.waiting, func(t *turn) bool { return t == next })
	next.given <- struct{}{}
}
