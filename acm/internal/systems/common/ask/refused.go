package ask

import (
	"errors"
	"syscall"
)

// refusedOnWindows is Winsock's WSAECONNREFUSED. Go defines syscall.ECONNREFUSED there too, but no dial returns it.
const refusedOnWindows = syscall.Errno(10061)

// IsConnectionRefused reports whether a dial failed because nothing listens on the port.
func IsConnectionRefused(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, refusedOnWindows)
}
