//go:build !linux

package engine

import "time"

// processorTime is the clock's time where the system does not count a thread's.
func processorTime() time.Duration { return time.Duration(system.Now().UnixNano()) }
