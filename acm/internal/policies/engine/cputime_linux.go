package engine

import (
	"syscall"
	"time"
)

// threadCPUTime returns the CPU time that the calling thread has used: RUSAGE_THREAD of getrusage(2).
func threadCPUTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_THREAD, &u) != nil {
		return time.Duration(system.Now().UnixNano()) // wall-clock time never advances less than CPU time
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
