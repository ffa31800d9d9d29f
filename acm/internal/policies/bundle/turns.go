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

// turns let one new load and one slow load run at a time. So an edit does not wait for tests that never end, however many bundles
// have such tests.
type turns struct {
	// fresh and slow each hold a token while a load of that kind runs.
	fresh, slow chan struct{}
	// expired returns a channel that fires when the load of a folder has had its turn.
	expired func(folder string) <-chan time.Time
}

func newTurns() turns {
	return turns{
		fresh:   make(chan struct{}, 1),
		slow:    make(chan struct{}, 1),
		expired: func(string) <-chan time.Time { return system.After(longestTurn) },
	}
}

// runInTurn calls load once no other new load runs. If load exceeds its turn, runInTurn calls markSlow, and load goes on as the slow
// load. If another slow load is running, load is canceled, and starts again after that one.
func (t turns) runInTurn(ctx context.Context, folder string, markSlow func(), load func(context.Context) outcome) outcome {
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
	markSlow()
	<-t.fresh
	select {
	case t.slow <- struct{}{}: // no other slow load runs, so this one goes on
		defer func() { <-t.slow }()
		return <-done
	default:
	}
	stop()
	o := <-done
	if o.loaded != nil { // the load succeeded before it was canceled
		return o
	}
	if !await.Token(ctx, t.slow) {
		return o
	}
	defer func() { <-t.slow }()
	return load(ctx)
}
