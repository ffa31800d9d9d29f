package maintain

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// newHolderIdentity returns the holderIdentity of this run: host, process ID and start time.
func newHolderIdentity(now time.Time) string {
	return fmt.Sprintf("%s_%d_%s", holderHostname(), os.Getpid(), strconv.FormatInt(now.UnixNano(), 36))
}

// holderHostname returns the host's name without underscores, which separate the parts of a holderIdentity.
func holderHostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown"
	}
	return strings.ReplaceAll(name, "_", "-")
}

// holderEnded reports whether the holder of a Lease was a process on this host that no longer exists. It compares only the host's
// name and the process ID, and takes this process's own ID for that of an earlier process.
func holderEnded(holder string) bool {
	parts := strings.Split(holder, "_")
	if len(parts) != 3 || parts[0] != holderHostname() {
		return false
	}
	pid, err := strconv.Atoi(parts[1])
	if err != nil || pid <= 0 {
		return false
	}
	if pid == os.Getpid() { // a restarted container gets the same ID
		return true
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	return errors.Is(process.Signal(syscall.Signal(0)), os.ErrProcessDone)
}
