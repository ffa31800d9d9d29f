package bound

import (
	"net"
	"syscall"
)

// Conn returns a connection that passes all data to scan before the reader gets it. Once scan fails, every Read returns that error.
//
// If conn is a syscall.Conn, so is the result. Libraries use the socket to detect an idle connection that the server has closed.
func Conn(conn net.Conn, scan func(data []byte) error) net.Conn {
	c := &scannedConn{Conn: conn, scan: scan}
	if socket, ok := conn.(syscall.Conn); ok {
		return struct {
			*scannedConn
			socketOf
		}{c, socket}
	}
	return c
}

// socketOf is syscall.Conn under a name that can be embedded beside a net.Conn.
type socketOf interface{ syscall.Conn }

type scannedConn struct {
	net.Conn
	scan   func([]byte) error
	failed error
}

// Read returns the next data, or the error of scan in place of data that scan rejects.
func (c *scannedConn) Read(into []byte) (int, error) {
	if c.failed != nil {
		return 0, c.failed
	}
	n, err := c.Conn.Read(into)
	c.failed = c.scan(into[:n])
	if c.failed != nil {
		return 0, c.failed
	}
	return n, err
}

// Header is the beginning of a message of Kafka, MongoDB or MySQL. It declares the length.
type Header = [4]byte

// Frames splits a stream into messages that each begin with a Header, and checks them.
type Frames struct {
	// Length returns how many bytes follow the header. It is called before the library can allocate them.
	Length func(Header) (int, error)
	// Check validates those bytes before the library gets the last of them. It may be nil.
	Check func(Header, []byte) error

	header Header
	// headerBytes is how much of the header has arrived.
	headerBytes int
	// missingBytes is how much of the body has not arrived yet.
	missingBytes int
	body         []byte
}

// Scan consumes the next bytes of the stream. It returns the first error of Length or Check.
func (f *Frames) Scan(data []byte) (err error) {
	for len(data) > 0 {
		if f.headerBytes < len(f.header) {
			n := copy(f.header[f.headerBytes:], data)
			f.headerBytes += n
			data = data[n:]
			if f.headerBytes < len(f.header) {
				return nil
			}
			f.missingBytes, err = f.Length(f.header)
			if err != nil {
				return err
			}
		}
		n := min(f.missingBytes, len(data))
		if f.Check != nil {
			f.body = append(f.body, data[:n]...)
		}
		f.missingBytes -= n
		data = data[n:]
		if f.missingBytes > 0 {
			return nil
		}
		if f.Check != nil {
			if err := f.Check(f.header, f.body); err != nil {
				return err
			}
		}
		f.headerBytes = 0
		f.body = nil
	}
	return nil
}
