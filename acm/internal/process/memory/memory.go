// Package memory ends work that would fill the heap. Go has no limit for a part of a process, so it looks often and cancels.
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

// MaxBytes is how many bytes may come to live on the heap while one evaluation runs, or while one bundle is loaded.
const MaxBytes = 256 << 20

// Interval is between two looks. Most evaluations have ended before the first.
const Interval = 10 * time.Millisecond

// ErrTooMuch is, wrapped, the cause of a context that Limit has ended.
var ErrTooMuch = errors.New("too much memory")

// system is the real time, whatever clock the rest is given: the heap grows in it.
var system = clock.RealClock{}

// Limit gives a context that ends once the heap has grown by more than most bytes. The growth is the whole process's: what
// runs beside is blamed, too, and only work that takes long is ever watched. The function returned must be called.
func Limit(ctx context.Context, most uint64) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	timer := system.AfterFunc(Interval, func() { cancel(Watch(ctx.Done(), most)) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}

// Exceeded is why Limit has ended a context; nil when it has not.
func Exceeded(ctx context.Context) error {
	if cause := context.Cause(ctx); errors.Is(cause, ErrTooMuch) {
		return cause
	}
	return nil
}

// Watch returns ErrTooMuch, wrapped, once the heap has grown by more than most bytes, or nil once done is closed.
func Watch(done <-chan struct{}, most uint64) error {
	ticker := system.NewTicker(Interval)
	defer ticker.Stop()
	grown := measure(most)
	for {
		select {
		case <-done:
			return nil
		case <-ticker.C():
		}
		if by := grown(); by > most {
			return fmt.Errorf("%w: the heap grew by %d MiB meanwhile, %d allowed", ErrTooMuch, by>>20, most>>20)
		}
	}
}

// measure returns a function that tells how much the heap has grown since. It collects garbage at least every step bytes.
func measure(step uint64) func() uint64 {
	begun, seen, before := live(), allocated(), ever()
	return func() uint64 {
		// With a high GOGC it may be long before a collection tells garbage from what is in use.
		if allocated() > seen+step {
			runtime.GC()
			seen = allocated()
		}
		// A collection also finds what others took between the last one and the beginning.
		return min(max(live(), begun)-begun, ever()-before)
	}
}

// ever is the sum of all allocations of the process.
func ever() uint64 { return read("/gc/heap/allocs:bytes") }

// live is what the last garbage collection found in use.
func live() uint64 { return read("/gc/heap/live:bytes") }

// allocated is what is in use, and the garbage that was not collected yet.
func allocated() uint64 { return read("/memory/classes/heap/objects:bytes") }

func read(metric string) uint64 {
	sample := []metrics.Sample{{Name: metric}}
	metrics.Read(sample)
	if sample[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return sample[0].Value.Uint64()
}
