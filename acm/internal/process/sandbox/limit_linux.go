package sandbox

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// lowNice is the nice value of a sandbox with low priority. On a busy CPU, such a thread gets about a tenth of an ordinary one's time.
const lowNice = 10

// ownBinary returns a path to the running binary, even if its file has been replaced.
func ownBinary() string { return "/proc/self/exe" }

// limitProcess lets the address space grow by more bytes, and lowers the priority if low is set. Go has already reserved much address
// space. RLIMIT_DATA would miss one huge allocation, which Go maps over such a reservation.
func limitProcess(more uint64, low bool) error {
	var pages uint64
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(string(statm), &pages); err != nil {
		return err
	}
	if low {
		if err := lowerPriority(); err != nil {
			return err
		}
	}
	maxBytes := pages*uint64(os.Getpagesize()) + more
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: maxBytes, Max: maxBytes})
}

// lowerPriority gives every thread the nice value lowNice, since OPA's test runner and the garbage collector run on any thread.
// On Linux, PRIO_PROCESS sets only one thread (setpriority(2), BUGS). PRIO_PGRP sets all, so the sandbox becomes a process group first.
func lowerPriority() error {
	if err := syscall.Setpgid(0, 0); err != nil {
		return err
	}
	err := syscall.Setpriority(syscall.PRIO_PGRP, 0, lowNice)
	if os.IsPermission(err) { // the priority is lower already
		return nil
	}
	return err
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// openStdin returns stdin in non-blocking mode: a blocked read would keep the only P from the job until the runtime notices.
func openStdin() *os.File {
	if syscall.SetNonblock(0, true) != nil {
		return os.Stdin
	}
	return os.NewFile(0, "stdin")
}
