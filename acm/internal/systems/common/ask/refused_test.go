package ask_test

import (
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/systems/common/ask"
)

func TestIsConnectionRefused(t *testing.T) {
	dialError := func(number syscall.Errno) error {
		return &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", number)}
	}
	require.True(t, ask.IsConnectionRefused(dialError(syscall.ECONNREFUSED)))
	require.True(t, ask.IsConnectionRefused(dialError(10061)), "on Windows")
	require.False(t, ask.IsConnectionRefused(dialError(syscall.EHOSTUNREACH)))
	require.False(t, ask.IsConnectionRefused(nil))
}
