package bundle

import (
	"context"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/await"
)

// longestTurn is how long one load may keep the other loads, and the ACM's start, waiting.
const longestTurn = 5 * time.Second

// system is the real clock. Loads take real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// turns run one new load and one slow load at a time. So an edit does not wait for tests that never end, however many bundles
// have such tests.
type turns struct {
	fresh, slow chan struct{}
	// expired fires when the load of a folder has had its turn.
	expired func(folder string) <-chan time.Time
}

func newTurns() turns {
	return turns{make(chan struct{}, 1), make(chan struct{}, 1), func(string) <-chan time.Time { return system.After(longestTurn) }}
}

// run calls load in its turn. If that takes too long it calls isSlow, and the load goes on as the slow one. While another load
// is that, this one is stopped, and begins again later.
func (t turns) run(ctx context.Context, folder string, isSlow func(), load func(context.Context) outcome) outcome {
	if !await.Token(ctx, t.fresh) {
		return outcome{}
	}
	first, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan outcome, 1)
	go func() { done <- load(first) }()
	select {
	case o := <-done:
		<-t.fresh
		return o
	case <-t.expired(folder):
	}
	isSlow()
	<-t.fresh
	select {
	case t.slow <- struct{}{}:
		defer func() { <-t.slow }()
		return <-done
	default:
	}
	stop()
	if o := <-done; o.loaded != nil || !await.Token(ctx, t.slow) {
		return o
	}
	defer func() { <-t.slow }()
	return load(ctx)
}
