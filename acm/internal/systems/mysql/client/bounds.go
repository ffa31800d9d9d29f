package client

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// maxReplies is how many bytes a server may send on one connection. Each collection has its own, and needs a hundredth.
	maxReplies = 1 << 20
	// maxColumns is the largest count that the protocol writes in one byte. The driver allocates for any count.
	maxColumns = 250
	// costOfByte: four bytes of a GTID set become an entry of a map.
	costOfByte = 32
)

// connector makes connections that withhold from the driver what it would not survive.
type connector struct {
	config *mysql.Config
	// found: the login is from the pod's spec.
	found bool
	// refused is why a reply was withheld, or why TLS failed. The driver says only "invalid connection".
	refused atomic.Pointer[error]
}

// Driver is the library's.
func (*connector) Driver() driver.Driver { return mysql.MySQLDriver{} }

// Connect logs in. The user in a pod's spec is root, whom many servers admit only locally. They may have the default user for us.
func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.connect(ctx, c.config.Clone())
	if _, refused := errors.AsType[*mysql.MySQLError](err); refused && c.found {
		plain := c.config.Clone()
		plain.User, plain.Passwd = defaultUser, ""
		if conn, again := c.connect(ctx, plain); again == nil {
			return conn, nil
		}
	}
	return conn, err
}

func (c *connector) connect(ctx context.Context, config *mysql.Config) (driver.Conn, error) {
	scan, secure := (&packets{allowance: memory.AllowanceOf(ctx)}).frames().Scan, config.TLS
	checked := func(conn net.Conn) net.Conn {
		return bound.Conn(conn, func(data []byte) error { return c.note(scan(data)) })
	}
	if secure != nil {
		config.TLS = &tls.Config{InsecureSkipVerify: true} // the driver talks only to the relay, which verifies the server
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		server, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		if secure == nil {
			return checked(server), nil
		}
		return relay{server: server, secure: secure, checked: checked, note: c.note}.start(), nil
	}
	own, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return own.Connect(ctx)
}

// note keeps an error for Why, and returns it.
func (c *connector) note(err error) error {
	if err != nil {
		c.refused.Store(new(err))
	}
	return err
}

// packets is where a connection stands. A header has three bytes of length and a sequence number. A command has the number 0, so its
// reply begins with 1 (MySQL's source documentation, "MySQL Packets" and "COM_QUERY Response").
type packets struct {
	allowance *memory.Allowance
	bytes     int
	// afterOK: a reply began with an OK packet, which another result may follow.
	afterOK bool
}

func (p *packets) frames() *bound.Frames { return &bound.Frames{Length: p.length, Check: p.check} }

func sizeOf(h bound.Header) int { return int(h[0]) | int(h[1])<<8 | int(h[2])<<16 }

func (p *packets) length(h bound.Header) (int, error) {
	size := sizeOf(h)
	if p.bytes += len(h) + size; p.bytes > maxReplies {
		return 0, bound.Size(maxReplies)
	}
	return size, p.allowance.Spend((len(h) + size) * costOfByte)
}

// check reads the first packet of a result: OK, an error, a request for a local file, or the number of columns.
func (p *packets) check(h bound.Header, body []byte) error {
	const ok, localFile, end, failure, longCount = 0x00, 0xfb, 0xfe, 0xff, 9
	if first := h[3] == 1 || p.afterOK; !first || len(body) == 0 {
		return nil
	}
	p.afterOK = body[0] == ok
	switch {
	case body[0] == localFile:
		return errors.New("asks for a local file (LOAD DATA LOCAL)")
	case body[0] == end && len(body) < longCount: // the numbers wrap around, so 1 may be the end of many rows
	case body[0] > maxColumns && body[0] != failure:
		return fmt.Errorf("answers with more than %d columns", maxColumns)
	}
	return nil
}
