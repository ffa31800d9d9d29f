//go:build !linux

package sandbox

import (
	"os"
	"time"
)

// Only developers run the ACM on other systems. There a sandbox has no limit on memory, and counts the clock's time.

func self() string { return os.Args[0] }

func limit(uint64, bool) error { return nil }

func cpuTime() time.Duration { return time.Duration(system.Now().UnixNano()) }

func input() *os.File { return os.Stdin }
