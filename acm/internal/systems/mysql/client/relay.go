package client

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"sync"

	"assent.dev/assent/acm/internal/systems/common/bound"
)

// relay terminates a server's TLS, so that its replies can be checked before the driver reads them. The driver has no hook for that.
// The driver still speaks TLS, to the relay and through memory: only then does it send a password as sha256_password and
// caching_sha2_password expect it on an encrypted connection.
type relay struct {
	server      net.Conn
	secure      *tls.Config
	checked     func(net.Conn) net.Conn
	recordError func(error) error
}

// relayTLS has a key that everybody may know, since no byte of that connection leaves the process.
var relayTLS = sync.OnceValues(func() (*tls.Config, error) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	certificate, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	// A pipe has no buffer, so the relay must not write a ticket while the driver writes its login.
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}, SessionTicketsDisabled: true}, err
})

// startRelaying runs the relay in the background, and returns the driver's end of the connection. Closing that ends the relay.
func (r relay) startRelaying() net.Conn {
	driver, near := net.Pipe()
	go func() {
		defer near.Close()
		defer r.server.Close()
		_ = r.copyTraffic(near) //nolint:errcheck // the driver sees the connection end, and recordError has any other cause
	}()
	return driverEnd{driver, r.server}
}

// copyTraffic passes on the greeting and the SSLRequest, which are not encrypted (MySQL's source documentation, "TLS"). It then copies
// between the two TLS connections until one ends.
func (r relay) copyTraffic(near net.Conn) error {
	own, err := relayTLS()
	if err != nil {
		return r.recordError(err)
	}
	if err := copyPacket(near, r.checked(r.server)); err != nil {
		return err
	}
	if err := copyPacket(r.server, near); err != nil {
		return err
	}
	server := tls.Client(r.server, r.secure)
	driver := tls.Server(near, own)
	err = server.Handshake()
	if errors.Is(err, net.ErrClosed) {
		return err // the driver has given up, and has its own error
	}
	if err != nil {
		return r.recordError(err)
	}
	go io.Copy(server, driver) //nolint:errcheck // the other direction ends too
	_, err = io.Copy(driver, r.checked(server))
	return err
}

func copyPacket(to io.Writer, from io.Reader) error {
	var h bound.Header
	if _, err := io.ReadFull(io.TeeReader(from, to), h[:]); err != nil {
		return err
	}
	_, err := io.CopyN(to, from, int64(sizeOf(h)))
	return err
}

// driverEnd also closes the server's connection, on which the relay may be waiting.
type driverEnd struct {
	net.Conn
	server net.Conn
}

// Close closes both connections. It ignores that the relay may have closed the server's already.
func (d driverEnd) Close() error {
	d.server.Close()
	return d.Conn.Close()
}
