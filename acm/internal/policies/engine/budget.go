package engine

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/memory"
)

// wallClockFactor times the budget bounds an evaluation in wall-clock time, for a busy machine.
const wallClockFactor = 20

// system is the real clock. Evaluations take real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// budget ends an evaluation that has used up its processor time. Waiting on a busy machine does not count. Go does
// not measure goroutines, so the evaluation locks its thread and measures that. OPA calls Cancelled at every step, on
// that thread. Cancelled reads the thread's time only after the timer has fired.
type budget struct {
	// caller ends the evaluation too. To poll it is cheaper than to register with it.
	caller  context.Context //nolint:containedctx // lives for one evaluation
	began   time.Time
	stopped atomic.Bool
	most    time.Duration
	// used is the processor time of the calling thread, and before what it was at the start.
	used   func() time.Duration
	before time.Duration
	timer  clock.Timer
	due    atomic.Bool
	spent  bool
	// The heap is watched from when the timer first fires until ended is closed. exceeded says that it grew too much.
	watched  atomic.Bool
	ended    chan struct{}
	exceeded atomic.Pointer[error]
}

// spend begins to count. The heap may grow by heap bytes. The function end must be called by the same goroutine.
func spend(ctx context.Context, most time.Duration, used func() time.Duration, heap uint64) *budget {
	runtime.LockOSThread()
	b := &budget{caller: ctx, began: system.Now(), most: most, used: used, before: used(), ended: make(chan struct{})}
	b.timer = system.AfterFunc(min(most, memory.Interval), func() {
		b.due.Store(true)
		if b.watched.Swap(true) {
			return
		}
		if err := memory.Watch(b.ended, heap); err != nil {
			b.exceeded.Store(&err)
			b.Cancel()
		}
	})
	return b
}

func (b *budget) end() {
	b.timer.Stop()
	close(b.ended)
	runtime.UnlockOSThread()
}

// Cancel ends the evaluation for another reason. Any goroutine may call it.
func (b *budget) Cancel() { b.stopped.Store(true) }

// Cancelled is asked by OPA.
func (b *budget) Cancelled() bool {
	if b.due.Load() {
		b.due.Store(false)
		left := b.most - (b.used() - b.before)
		b.spent = left <= 0
		if left = min(left, wallClockFactor*b.most-system.Since(b.began)); left > 0 {
			b.timer.Reset(left)
		} else {
			b.Cancel()
		}
	}
	return b.stopped.Load() || b.caller.Err() != nil
}
