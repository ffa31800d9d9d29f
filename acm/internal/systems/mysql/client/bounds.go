package client

import (
	"context"
	"crypto/tls"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

const (
	// mostReplies is how many bytes a server may send on one connection. Each collection has its own, and needs a hundredth.
	mostReplies = 1 << 20
	// mostColumns is the largest count that the protocol writes in one byte. The driver allocates for any count.
	mostColumns = 250
	// largestPacket is what a packet's three bytes of length can declare.
	largestPacket = 1 << 24
	// costOfByte: four bytes of a GTID set become an entry of a map.
	costOfByte = 32
)

// connector makes connections that withhold from the driver what it would not survive.
type connector struct {
	config *mysql.Config
	// found: the login is from the pod's spec.
	found bool
	// refused is why a reply was withheld. The driver says only "invalid connection".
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
	allowance := memory.AllowanceOf(ctx)
	received, plain := &total{allowance: allowance}, &packets{allowance: allowance}
	scan := c.noting(plain.frames().Scan)
	giveBack := func() {}
	defer func() { giveBack() }()
	if config.TLS != nil {
		// The driver begins TLS by itself, and until the login has ended nobody else sees the packets. Each may be the largest.
		scan = c.noting(received.scan)
		verify := config.TLS.VerifyConnection
		config.TLS.VerifyConnection = func(s tls.ConnectionState) (err error) {
			if giveBack, err = allowance.Borrow(ctx, largestPacket); err != nil || verify == nil {
				return err
			}
			return verify(s)
		}
	}
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return bound.Conn(conn, scan), nil
	}
	own, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	conn, err := own.Connect(ctx)
	if err != nil || config.TLS == nil {
		return conn, err
	}
	if err := watchDecrypted(conn, c.noting(plain.frames().Scan)); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func (c *connector) noting(scan func([]byte) error) func([]byte) error {
	return func(data []byte) error {
		err := scan(data)
		if err != nil {
			refused := err
			c.refused.Store(&refused)
		}
		return err
	}
}

// watchDecrypted puts scan between the driver and its TLS connection. The driver has no option for that, so this sets its private
// field, and fails if a new version lacks it.
func watchDecrypted(conn driver.Conn, scan func([]byte) error) error {
	fields := reflect.ValueOf(conn).Elem()
	network, buffer := fields.FieldByName("netConn"), fields.FieldByName("buf")
	if !network.IsValid() || network.Type() != reflect.TypeFor[net.Conn]() || buffer.Kind() != reflect.Struct || buffer.FieldByName("buf").Kind() != reflect.Slice {
		return errors.New("this version of the MySQL driver does not let replies over TLS be checked")
	}
	if buffer.FieldByName("buf").Len() > 0 {
		return errors.New("answers before it is asked")
	}
	decrypted := (*net.Conn)(network.Addr().UnsafePointer())
	*decrypted = bound.Conn(*decrypted, scan)
	return nil
}

// total counts the bytes of a connection with TLS as they arrive.
type total struct {
	allowance *memory.Allowance
	bytes     int
}

func (t *total) scan(data []byte) error {
	if t.bytes += len(data); t.bytes > mostReplies {
		return bound.Size(mostReplies)
	}
	return t.allowance.Spend(len(data))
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

func (p *packets) length(h bound.Header) (int, error) {
	size := int(h[0]) | int(h[1])<<8 | int(h[2])<<16
	if p.bytes += len(h) + size; p.bytes > mostReplies {
		return 0, bound.Size(mostReplies)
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
	case body[0] > mostColumns && body[0] != failure:
		return fmt.Errorf("answers with more than %d columns", mostColumns)
	}
	return nil
}
