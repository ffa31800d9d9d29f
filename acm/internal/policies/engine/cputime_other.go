//go:build !linux

package engine

import "time"

// threadCPUTime returns the wall-clock time, since this system does not count a thread's CPU time.
func threadCPUTime() time.Duration { return time.Duration(system.Now().UnixNano()) }
