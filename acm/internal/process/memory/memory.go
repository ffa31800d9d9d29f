// Package memory stops work that would fill the heap. Go has no limit for a part of a process, so it measures often and cancels.
package memory

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"
	"time"

	"k8s.io/utils/clock"
)

// MaxBytes is how much the live heap may grow while one evaluation runs, or while one bundle is loaded.
const MaxBytes = 256 << 20

// Interval is the time between two measurements. Most evaluations end before the first.
const Interval = 10 * time.Millisecond

// ErrTooMuch is, wrapped, the cause of a context that Limit has ended.
var ErrTooMuch = errors.New("too much memory")

// system is the real clock. The heap grows in real time, even when the rest of the ACM has a fake clock.
var system = clock.RealClock{}

// Limit returns a context that ends once the heap has grown by more than maxGrowth bytes. The growth is the whole process's, so
// concurrent work counts too. Only work that takes longer than Interval is watched. The caller must call the returned function.
func Limit(ctx context.Context, maxGrowth uint64) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := system.AfterFunc(Interval, func() { cancel(Watch(ctx.Done(), maxGrowth)) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// Exceeded returns why Limit has ended a context, or nil if it has not.
func Exceeded(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrTooMuch) {
		return cause
	}
	return nil
}

// Watch returns ErrTooMuch, wrapped, once the heap has grown by more than maxGrowth bytes, or nil once done is closed.
func Watch(done <-chan struct{}, maxGrowth uint64) error {
	ticker := system.NewTicker(Interval)
	defer ticker.Stop()
	grown := measureGrowth(maxGrowth)
	for {
		select {
		case <-done:
			return nil
		case <-ticker.C():
		}
		if by := grown(); by > maxGrowth {
			return fmt.Errorf("%w: the heap grew by %d MiB meanwhile, %d allowed", ErrTooMuch, by>>20, maxGrowth>>20)
		}
	}
}

// measureGrowth returns a function that returns how much the heap has grown since this call. That function collects garbage at least
// every step bytes.
func measureGrowth(step uint64) func() uint64 {
	liveAtStart := liveHeap()
	heapAtLastGC := heapWithGarbage()
	allocatedAtStart := totalAllocated()
	return func() uint64 {
		// With a high GOGC it may be long before a collection separates garbage from what is in use.
		if heapWithGarbage() > heapAtLastGC+step {
			runtime.GC()
			heapAtLastGC = heapWithGarbage()
		}
		// liveAtStart dates from an earlier garbage collection, so liveGrowth may include what was allocated before the start.
		liveGrowth := max(liveHeap(), liveAtStart) - liveAtStart
		return min(liveGrowth, totalAllocated()-allocatedAtStart)
	}
}

// totalAllocated returns the sum of all allocations of the process.
func totalAllocated() uint64 { return readMetric("/gc/heap/allocs:bytes") }

// liveHeap returns the bytes that the last garbage collection found in use.
func liveHeap() uint64 { return readMetric("/gc/heap/live:bytes") }

// heapWithGarbage returns the bytes in use, and those of garbage that is not collected yet.
func heapWithGarbage() uint64 { return readMetric("/memory/classes/heap/objects:bytes") }

func readMetric(metric string) uint64 {
	sample := []metrics.Sample{{Name: metric}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return sample[0].Value.Uint64()
}
