package engine

import (
	"syscall"
	"time"
)

// processorTime is what the calling thread has had of the processor since it began: RUSAGE_THREAD of getrusage(2).
func processorTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_THREAD, &u) != nil {
		return time.Duration(system.Now().UnixNano()) // the clock's time is never less
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
