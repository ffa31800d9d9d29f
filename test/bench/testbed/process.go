package testbed

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// ticks a second in which Linux counts the time of processes, on every architecture that Go knows.
const ticks = 100

// cpuOf is the processor time that the processes have used so far, together.
func cpuOf(pids []int) (time.Duration, error) {
	var sum time.Duration
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return 0, fmt.Errorf("reading the processor time of process %d: %w", pid, err)
		}
		// The program's name is in brackets and may hold anything; user and system time are the 12th and 13th field after it.
		fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
		for _, f := range fields[11:13] {
			n, err := strconv.ParseInt(f, 10, 64)
			if err != nil {
				return 0, fmt.Errorf("reading the processor time of process %d: %w", pid, err)
			}
			sum += time.Duration(n) * time.Second / ticks
		}
	}
	return sum, nil
}

// forgetPeak makes the peak of the processes' memory what they use now.
func forgetPeak(pids []int) error {
	for _, pid := range pids {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil {
			return fmt.Errorf("resetting the peak memory of process %d: %w", pid, err)
		}
	}
	return nil
}

// peakOf is the sum of the most memory that each process had at once, in bytes.
func peakOf(pids []int) (int64, error) {
	var sum int64
	for _, pid := range pids {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err != nil {
			return 0, fmt.Errorf("reading the memory of process %d: %w", pid, err)
		}
		_, after, found := strings.Cut(string(text), "VmHWM:")
		if !found {
			return 0, fmt.Errorf("reading the memory of process %d: its status has no VmHWM", pid)
		}
		kib, err := strconv.ParseInt(strings.Fields(after)[0], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("reading the memory of process %d: %w", pid, err)
		}
		sum += kib << 10
	}
	return sum, nil
}

// SandboxMemory is the sum of the peaks of the ACM's child processes, in bytes. Linux lists children by the thread that started them.
func (b *Bed) SandboxMemory() (int64, error) {
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", b.pids()[ACM][0]))
	if err != nil || len(lists) == 0 {
		return 0, errors.Join(errors.New("listing the ACM's sandboxes: this kernel has no /proc/PID/task/TID/children"), err)
	}
	var pids []int
	for _, list := range lists {
		text, _ := os.ReadFile(list) //nolint:errcheck // a thread that has ended has no children
		for field := range strings.FieldsSeq(string(text)) {
			if pid, err := strconv.Atoi(field); err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return peakOf(pids)
}
