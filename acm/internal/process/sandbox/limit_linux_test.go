package sandbox

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLowPriorityCoversEveryThread(t *testing.T) {
	p, err := startProcess(true)
	require.NoError(t, err)
	defer p.stop()
	pid, _, err := p.runJob(Job{Handler: "test"})
	require.NoError(t, err)

	threads, err := os.ReadDir(filepath.Join("/proc", string(pid), "task"))
	require.NoError(t, err)
	require.Greater(t, len(threads), 1)
	for _, thread := range threads {
		id, err := strconv.Atoi(thread.Name())
		require.NoError(t, err)
		// The system call returns 20 minus the nice value (getpriority(2), "C library/kernel differences").
		priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, id)
		require.NoError(t, err)
		require.GreaterOrEqual(t, 20-priority, 10, "the nice value of thread %d of process %s", id, pid)
	}
}
