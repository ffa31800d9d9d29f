package sandbox

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

// self is this very binary, even if its file has been replaced.
func self() string { return "/proc/self/exe" }

// limit bounds the address space, of which Go has reserved much already. RLIMIT_DATA would miss one huge allocation, which Go maps
// over such a reservation.
func limit(more uint64, low bool) error {
	var pages uint64
	statm, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	if _, err := fmt.Sscan(string(statm), &pages); err != nil {
		return err
	}
	// On Linux a priority is a thread's (setpriority(2), BUGS). Jobs run on this one, since package initialization is locked to it.
	if low {
		if err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, 10); err != nil && !os.IsPermission(err) {
			return err
		}
	}
	most := pages*uint64(os.Getpagesize()) + more
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: most, Max: most})
}

func cpuTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &used) != nil {
		return 0
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

// input does not block: a blocked read would keep the only P from the job until the runtime notices.
func input() *os.File {
	if syscall.SetNonblock(0, true) != nil {
		return os.Stdin
	}
	return os.NewFile(0, "stdin")
}
