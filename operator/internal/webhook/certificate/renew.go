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

// holder is whom a certificate is for.
type holder struct {
	// name is the common name, by which the ACM knows its clients.
	name string
	// hosts are a server's DNS names or IP addresses.
	hosts []string
	uses  []x509.ExtKeyUsage
}

// Renew gives a Secret's next content, or nil when what it has is good for all names (DNS names or IP addresses). It does
// one thing at a time: a new CA leaves the serving certificate of the old one in use, and both are trusted, until
// that is due. Content that cannot be read is recreated.
func Renew(have map[string][]byte, names []string, now time.Time, random io.Reader) (map[string][]byte, error) {
	if len(names) == 0 {
		return nil, errors.New("issuing a certificate: no name is given")
	}
	webhooks := holder{name: Configuration, hosts: names, uses: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	trusted := unexpired(have[KeyTrusted], now)
	signer, err := tls.X509KeyPair(have[KeyTrusted], have[keyCAKey])
	next := maps.Clone(have)
	if next == nil {
		next = map[string][]byte{}
	}
	fresh := err != nil || signer.Leaf.NotAfter.Sub(now) < caRenewBefore
	if fresh {
		if signer, err = newCA(now, random); err != nil {
			return nil, err
		}
		trusted = append([]*x509.Certificate{signer.Leaf}, trusted...)
		if next[keyCAKey], err = encodeKey(signer); err != nil {
			return nil, err
		}
		next[KeyTrusted] = encode(trusted...)
	}
	if good(have, webhooks, trusted, servingRenewBefore, now) {
		if !fresh {
			return nil, nil
		}
		return next, nil
	}
	return next, issue(next, signer, webhooks, now, random)
}

// renewFor is Renew for a holder who must not have the CA's key. The argument ca is the content that Renew keeps.
func renewFor(h holder, have, ca map[string][]byte, r *rotation, now time.Time, random io.Reader) (map[string][]byte, error) {
	next := map[string][]byte{KeyTrusted: r.trusted(have[KeyTrusted], now), keyServing: have[keyServing], keyServingKey: have[keyServingKey]}
	issuers, least := ca[KeyTrusted], servingRenewBefore
	if r.phase == announcing {
		issuers, least = next[KeyTrusted], servingRenewBefore-servingDelay
	}
	if good(have, h, unexpired(issuers, now), least, now) {
		if maps.EqualFunc(have, next, bytes.Equal) {
			return nil, nil
		}
		return next, nil
	}
	signer, err := tls.X509KeyPair(ca[KeyTrusted], ca[keyCAKey])
	if err != nil {
		return nil, fmt.Errorf("reading the CA: %w", err)
	}
	return next, issue(next, signer, h, now, random)
}

// Serving reads the certificate that the holder of the content shows.
func Serving(content map[string][]byte) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(content[keyServing], content[keyServingKey])
	if err != nil {
		return nil, fmt.Errorf("reading the serving certificate: %w", err)
	}
	return &pair, nil
}

// good says whether the certificate will do for at least that long, for all hosts and with one of the CAs.
func good(have map[string][]byte, h holder, trusted []*x509.Certificate, least time.Duration, now time.Time) bool {
	pair, err := Serving(have)
	if err != nil || pair.Leaf.NotAfter.Sub(now) < least {
		return false
	}
	roots := x509.NewCertPool()
	for _, c := range trusted {
		roots.AddCert(c)
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: h.uses})
	return err == nil && !slices.ContainsFunc(h.hosts, func(host string) bool { return pair.Leaf.VerifyHostname(host) != nil })
}

func unexpired(text []byte, now time.Time) []*x509.Certificate {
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
	return sign(template, nil, random)
}

// issue puts a new certificate and its key into content.
func issue(content map[string][]byte, signer tls.Certificate, h holder, now time.Time, random io.Reader) error {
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
	pair, err := sign(template, &signer, random)
	if err != nil {
		return err
	}
	content[keyServing] = encode(pair.Leaf)
	content[keyServingKey], err = encodeKey(pair)
	return err
}

// sign makes a key and its certificate, signed by itself if there is no signer.
func sign(template *x509.Certificate, signer *tls.Certificate, random io.Reader) (tls.Certificate, error) {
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

func encode(certificates ...*x509.Certificate) []byte {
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
