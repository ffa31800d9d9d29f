package bound

import (
	"net"
	"syscall"
)

// Conn shows all that is read to scan before the library gets it. Once scan fails, the library gets only that error.
//
// A plain connection's socket stays in sight. Libraries look at it to drop an idle connection that the server has closed.
func Conn(conn net.Conn, scan func(data []byte) error) net.Conn {
	c := &scanned{Conn: conn, scan: scan}
	if socket, ok := conn.(syscall.Conn); ok {
		return struct {
			*scanned
			socketOf
		}{c, socket}
	}
	return c
}

// socketOf is syscall.Conn under a name that can be embedded beside a net.Conn.
type socketOf interface{ syscall.Conn }

type scanned struct {
	net.Conn
	scan   func([]byte) error
	failed error
}

// Read withholds what scan refuses.
func (c *scanned) Read(into []byte) (int, error) {
	if c.failed != nil {
		return 0, c.failed
	}
	n, err := c.Conn.Read(into)
	if c.failed = c.scan(into[:n]); c.failed != nil {
		return 0, c.failed
	}
	return n, err
}

// Header is the beginning of a message of Kafka, MongoDB or MySQL. It declares the length.
type Header = [4]byte

// Frames follows a stream of messages that each begin with a Header.
type Frames struct {
	// Length says how many bytes follow the header. It is called before the library can allocate them.
	Length func(Header) (int, error)
	// Check sees those bytes before the library has the last of them. It may be nil.
	Check func(Header, []byte) error

	header Header
	// begun is how much of the header has come, and lacking how much of the body has not.
	begun, lacking int
	body           []byte
}

// Scan takes the next bytes of the stream.
func (f *Frames) Scan(data []byte) (err error) {
	for len(data) > 0 {
		if f.begun < len(f.header) {
			n := copy(f.header[f.begun:], data)
			if f.begun, data = f.begun+n, data[n:]; f.begun < len(f.header) {
				return nil
			}
			if f.lacking, err = f.Length(f.header); err != nil {
				return err
			}
		}
		n := min(f.lacking, len(data))
		if f.Check != nil {
			f.body = append(f.body, data[:n]...)
		}
		if f.lacking, data = f.lacking-n, data[n:]; f.lacking > 0 {
			return nil
		}
		if f.Check != nil {
			if err := f.Check(f.header, f.body); err != nil {
				return err
			}
		}
		f.begun, f.body = 0, nil
	}
	return nil
}
