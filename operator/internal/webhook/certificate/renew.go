package certificate

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"time"
)

// Keys of the Secret.
const (
	// KeyTrusted holds every CA to trust, in PEM, the one that signs first.
	KeyTrusted = "ca.crt"
	// keyCAKey is the private key of the first of them.
	keyCAKey      = "ca.key"
	keyServing    = "tls.crt"
	keyServingKey = "tls.key"
)

// A CA is renewed a year before its end, so that whoever has to copy it by hand has time; a serving certificate
// after two thirds of its validity.
const (
	caValidity         = 10 * 365 * 24 * time.Hour
	caRenewBefore      = 365 * 24 * time.Hour
	servingValidity    = 90 * 24 * time.Hour
	servingRenewBefore = 30 * 24 * time.Hour
	// servingDelay is how long a due renewal waits for a new CA to be announced.
	servingDelay = 24 * time.Hour
	// skew is how far clocks may differ.
	skew = time.Hour
)

// identity describes the owner of a certificate.
type identity struct {
	// name is the common name, by which the ACM knows its clients.
	name string
	// hosts are a server's DNS names or IP addresses.
	hosts []string
	uses  []x509.ExtKeyUsage
}

// Renew returns a Secret's next content, or nil if the current content is valid for all names (DNS names or IP addresses). After a new CA is
// created, both CAs are trusted, and the old serving certificate stays in use until its own renewal is due. Content that cannot be read is
// recreated.
func Renew(have map[string][]byte, names []string, now time.Time, random io.Reader) (map[string][]byte, error) {
	if len(names) == 0 {
		return nil, errors.New("issuing a certificate: no name is given")
	}
	webhooks := identity{name: Configuration, hosts: names, uses: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	trusted := parseUnexpired(have[KeyTrusted], now)
	signer, err := tls.X509KeyPair(have[KeyTrusted], have[keyCAKey])
	next := maps.Clone(have)
	if next == nil {
		next = map[string][]byte{}
	}
	needsNewCA := err != nil || signer.Leaf.NotAfter.Sub(now) < caRenewBefore
	if needsNewCA {
		signer, err = newCA(now, random)
		if err != nil {
			return nil, err
		}
		trusted = append([]*x509.Certificate{signer.Leaf}, trusted...)
		next[keyCAKey], err = encodeKey(signer)
		if err != nil {
			return nil, err
		}
		next[KeyTrusted] = encodeCertificates(trusted...)
	}
	if isValidFor(have, webhooks, trusted, servingRenewBefore, now) {
		if !needsNewCA {
			return nil, nil
		}
		return next, nil
	}
	return next, issueCertificate(next, signer, webhooks, now, random)
}

// renewFor is Renew for a Secret that must not contain the CA's key. The argument ca is the content that Renew maintains.
func renewFor(h identity, have, ca map[string][]byte, r *rotation, now time.Time, random io.Reader) (map[string][]byte, error) {
	next := map[string][]byte{KeyTrusted: r.bundleFor(have[KeyTrusted], now), keyServing: have[keyServing], keyServingKey: have[keyServingKey]}
	issuers, minValidity := ca[KeyTrusted], servingRenewBefore
	if r.phase == announcing {
		issuers, minValidity = next[KeyTrusted], servingRenewBefore-servingDelay
	}
	if isValidFor(have, h, parseUnexpired(issuers, now), minValidity, now) {
		if maps.EqualFunc(have, next, bytes.Equal) {
			return nil, nil
		}
		return next, nil
	}
	signer, err := tls.X509KeyPair(ca[KeyTrusted], ca[keyCAKey])
	if err != nil {
		return nil, fmt.Errorf("reading the CA: %w", err)
	}
	return next, issueCertificate(next, signer, h, now, random)
}

// Serving parses the certificate and key in a Secret's content.
func Serving(content map[string][]byte) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(content[keyServing], content[keyServingKey])
	if err != nil {
		return nil, fmt.Errorf("reading the serving certificate: %w", err)
	}
	return &pair, nil
}

// isValidFor reports whether the certificate is valid for at least minValidity, for all hosts, and under one of the trusted CAs.
func isValidFor(have map[string][]byte, h identity, trusted []*x509.Certificate, minValidity time.Duration, now time.Time) bool {
	pair, err := Serving(have)
	if err != nil || pair.Leaf.NotAfter.Sub(now) < minValidity {
		return false
	}
	roots := x509.NewCertPool()
	for _, c := range trusted {
		roots.AddCert(c)
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: h.uses})
	return err == nil && !slices.ContainsFunc(h.hosts, func(host string) bool { return pair.Leaf.VerifyHostname(host) != nil })
}

// parseUnexpired returns the certificates in the PEM text that can be parsed and have not expired.
func parseUnexpired(text []byte, now time.Time) []*x509.Certificate {
	var all []*x509.Certificate
	for block, tail := pem.Decode(text); block != nil; block, tail = pem.Decode(tail) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && now.Before(c.NotAfter) {
			all = append(all, c)
		}
	}
	return all
}

func newCA(now time.Time, random io.Reader) (tls.Certificate, error) {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "assent-operator-webhook-ca " + now.UTC().Format("2006-01-02")},
		NotBefore: now.Add(-skew), NotAfter: now.Add(caValidity),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return createKeyPair(template, nil, random)
}

// issueCertificate puts a new certificate and its key into content.
func issueCertificate(content map[string][]byte, signer tls.Certificate, h identity, now time.Time, random io.Reader) error {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: h.name},
		NotBefore: now.Add(-skew), NotAfter: now.Add(servingValidity),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: h.uses,
	}
	for _, name := range h.hosts {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	pair, err := createKeyPair(template, &signer, random)
	if err != nil {
		return err
	}
	content[keyServing] = encodeCertificates(pair.Leaf)
	content[keyServingKey], err = encodeKey(pair)
	return err
}

// createKeyPair creates a key and its certificate, which is self-signed if signer is nil.
func createKeyPair(template *x509.Certificate, signer *tls.Certificate, random io.Reader) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), random)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("creating a key: %w", err)
	}
	parent, by := template, any(key)
	if signer != nil {
		parent, by = signer.Leaf, signer.PrivateKey
	}
	der, err := x509.CreateCertificate(random, template, parent, &key.PublicKey, by)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("signing a certificate: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("reading back a certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, nil
}

func encodeCertificates(certificates ...*x509.Certificate) []byte {
	var text []byte
	for _, c := range certificates {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}

func encodeKey(pair tls.Certificate) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("encoding a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}
