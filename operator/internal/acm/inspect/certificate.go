package inspect

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
)

// askSecret is the annotation of an ACM's pod that names the Secret in which the operator keeps a certificate for people.
const askSecret = "assent.dev/ask-secret" //nolint:gosec // the name of an annotation

func readCertificate(ctx context.Context, secrets typedcorev1.SecretInterface, name string) (*tls.Config, error) {
	secret, err := secrets.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the certificate for the ACM: %w", err)
	}
	pair, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, fmt.Errorf("the Secret %s/%s has no certificate; the operator puts one there, and its log says why not: %w", secret.Namespace, name, err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(secret.Data["ca.crt"])
	// gRPC's servers refuse a client that does not ask for h2 by ALPN.
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: appName, NextProtos: []string{"h2"}}, nil
}

func startTLS(ctx context.Context, plain net.Conn, config *tls.Config) (net.Conn, error) {
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, plain.Close())
	}
	return conn, nil
}
