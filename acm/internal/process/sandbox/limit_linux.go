package sandbox

import (
	"fmt"
	"os"
	"syscall"
	"time"
)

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
	// On Linux a priority is a thread's (setpriority(2), BUGS). Jobs run on this one, since package initialization is locked to it.
	if low {
		if err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, 10); err != nil && !os.IsPermission(err) {
			return err
		}
	}
	maxBytes := pages*uint64(os.Getpagesize()) + more
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: maxBytes, Max: maxBytes})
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
