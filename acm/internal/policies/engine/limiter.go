package engine

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/process/memory"
)

// wallClockFactor times the CPU limit bounds an evaluation in wall-clock time, for a busy machine.
const wallClockFactor = 20

// A rule that visits shards or placement classes needs time in proportion to their number, which its author does not choose.
const (
	// rowsPerCPULimit is for how many of them an evaluation gets its CPU limit once more.
	rowsPerCPULimit = 500
	// MaxCPUFactor times the CPU limit is the most that an evaluation gets so.
	MaxCPUFactor = 10
)

// system is the real clock. Evaluations take real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// limiter cancels an evaluation that has used up its CPU time, or has grown the heap too much. Waiting on a busy machine does not count.
// Go does not measure goroutines, so the evaluation locks its thread and measures that. OPA calls Cancelled at every step, on that
// thread. Cancelled reads the thread's CPU time only after the timer has fired.
type limiter struct {
	// The evaluation also stops when caller ends. Polling it is cheaper than registering a callback.
	caller  context.Context //nolint:containedctx // lives for one evaluation
	began   time.Time
	stopped atomic.Bool
	// maxCPU begins as usualCPU, and grows in allowForRows.
	usualCPU, maxCPU time.Duration
	// used returns the CPU time of the calling thread. before is its value at the start.
	used   func() time.Duration
	before time.Duration
	// due is set when timer fires: Cancelled must then read the CPU time.
	timer clock.Timer
	due   atomic.Bool
	// spent is true once the CPU time is used up.
	spent bool
	// The heap is watched from when the timer first fires until ended is closed. exceeded is set if it grew too much.
	watched  atomic.Bool
	ended    chan struct{}
	exceeded atomic.Pointer[error]
}

// startLimiter locks the thread and begins to count its CPU time. The heap may grow by heap bytes. The same goroutine must call close.
func startLimiter(ctx context.Context, maxCPU time.Duration, used func() time.Duration, heap uint64) *limiter {
	runtime.LockOSThread()
	l := &limiter{caller: ctx, began: system.Now(), usualCPU: maxCPU, maxCPU: maxCPU, used: used, before: used(), ended: make(chan struct{})}
	l.timer = system.AfterFunc(min(maxCPU, memory.Interval), func() {
		l.due.Store(true)
		if l.watched.Swap(true) {
			return
		}
		if err := memory.Watch(l.ended, heap); err != nil {
			l.exceeded.Store(&err)
			l.Cancel()
		}
	})
	return l
}

// allowForRows raises the limit for an evaluation that has read so many shards or placement classes at once. l may be nil.
func (l *limiter) allowForRows(rows int) {
	if l != nil {
		factor := min(1+rows/rowsPerCPULimit, MaxCPUFactor)
		l.maxCPU = max(l.maxCPU, time.Duration(factor)*l.usualCPU)
	}
}

// close stops the measuring and unlocks the thread.
func (l *limiter) close() {
	l.timer.Stop()
	close(l.ended)
	runtime.UnlockOSThread()
}

// Cancel ends the evaluation for another reason. Any goroutine may call it.
func (l *limiter) Cancel() { l.stopped.Store(true) }

// Cancelled reports whether the evaluation must stop. OPA calls it at every step.
func (l *limiter) Cancelled() bool {
	if l.due.Load() {
		l.due.Store(false)
		left := l.maxCPU - (l.used() - l.before)
		l.spent = left <= 0
		left = min(left, wallClockFactor*l.maxCPU-system.Since(l.began))
		if left > 0 {
			l.timer.Reset(left)
		} else {
			l.Cancel()
		}
	}
	return l.stopped.Load() || l.caller.Err() != nil
}
