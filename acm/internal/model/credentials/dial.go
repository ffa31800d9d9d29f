package credentials

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"assent.dev/assent/acm/internal/model/decision"
)

// Of returns the folder with an application's credentials: <dir>/<namespace>/<application>. An empty dir gives an empty folder.
func Of(dir string, a decision.ApplicationRef) Folder {
	if dir == "" {
		return Folder{}
	}
	return Folder{Dir: filepath.Join(dir, a.Namespace, a.Name)}
}

// Dial connects to a server, with TLS when the folder has keys for it. Pods are reached by IP address, which
// certificates rarely name. So a certificate for any Service of the namespace is accepted, such as *.kafka.default.svc.
// Protocols are offered by ALPN.
func (f Folder) Dial(ctx context.Context, network, address, namespace string, protocols ...string) (net.Conn, error) {
	if f.To(address).TLS() == (Files{}) {
		return f.DialPlain(ctx, network, address)
	}
	return f.DialTLS(ctx, network, address, namespace, protocols...)
}

// DialTLS is like Dial, but always uses TLS.
func (f Folder) DialTLS(ctx context.Context, network, address, namespace string, protocols ...string) (net.Conn, error) {
	secure, err := f.To(address).TLS().Config()
	if err != nil {
		return nil, err
	}
	secure = cmp.Or(secure, &tls.Config{MinVersion: tls.VersionTLS12})
	secure.NextProtos = protocols
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", address, err)
	}
	address, err = f.allowedAddress(ctx, address)
	if err != nil {
		return nil, err
	}
	dialer := &tls.Dialer{Config: For(secure, host, namespace)}
	return dialer.DialContext(ctx, network, address)
}

// For returns Dial's TLS configuration for one host, for protocols that start TLS themselves.
func For(secure *tls.Config, host, namespace string) *tls.Config {
	secure = secure.Clone()
	if secure.ServerName != "" {
		return secure
	}
	secure.ServerName = host
	if net.ParseIP(host) != nil {
		secure.InsecureSkipVerify = true // VerifyConnection makes the usual checks instead, with a wider rule for the name.
		roots := secure.RootCAs
		secure.VerifyConnection = func(s tls.ConnectionState) error {
			return verifyServerCertificate(s.PeerCertificates, roots, host, namespace)
		}
	}
	return secure
}

// verifyServerCertificate checks that the chain leads to the roots, and that the certificate names the host or any Service of the
// namespace.
func verifyServerCertificate(chain []*x509.Certificate, roots *x509.CertPool, host, namespace string) error {
	if len(chain) == 0 {
		return errors.New("the server shows no certificate")
	}
	others := x509.NewCertPool()
	for _, c := range chain[1:] {
		others.AddCert(c)
	}
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: others}); err != nil {
		return err
	}
	service := "." + namespace + ".svc"
	for _, name := range chain[0].DNSNames {
		if strings.HasSuffix(name, service) || strings.Contains(name, service+".") {
			return nil
		}
	}
	if err := chain[0].VerifyHostname(host); err != nil {
		return fmt.Errorf("the certificate is for %s, want %s or any name that ends in %s", strings.Join(chain[0].DNSNames, ", "), host, service)
	}
	return nil
}
