//go:build !linux

package sandbox

import (
	"os"
	"time"
)

// Only developers and authors of policies run the ACM on other systems. There a sandbox has no limit on memory, and counts the clock's time.

func ownBinary() string {
	binary, err := os.Executable()
	if err != nil {
		return os.Args[0]
	}
	return binary
}

func limitProcess(uint64, bool) error { return nil }

func cpuTime() time.Duration { return time.Duration(system.Now().UnixNano()) }

func openStdin() *os.File { return os.Stdin }
