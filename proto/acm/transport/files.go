package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"

	"google.golang.org/grpc/credentials"
)

// Files are the PEM files of one end of a connection: its certificate, and the CAs that it trusts. Both ends need all three, because a
// client without a certificate is refused.
type Files struct {
	// Certificate may hold intermediate ones after its own.
	Certificate string
	Key         string
	// CA holds the CAs that sign the certificates of the other end.
	CA string
}

// OrFromEnvironment returns f, or the files in the folder $ASSENT_TLS if f is empty. So a person can name them once for many commands.
func (f Files) OrFromEnvironment() Files {
	dir := os.Getenv("ASSENT_TLS")
	if f != (Files{}) || dir == "" {
		return f
	}
	return Files{Certificate: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
}

// Credentials returns TLS credentials for a server or a client. The first read of the files must succeed.
// They are read again at every handshake, so a rotated certificate or CA counts from the next connection on.
// While the files cannot be read, their last good content stays in use.
//
// problem gets each read error, and the reason for each refused client. It may be nil, and is called concurrently.
func (f Files) Credentials(problem func(error)) (credentials.TransportCredentials, error) {
	creds, err := f.loadCredentials()
	if err != nil {
		return nil, err
	}
	if problem == nil {
		problem = func(error) {}
	}
	return &reloadingCredentials{TransportCredentials: creds, files: f, problem: problem, lastGood: creds}, nil
}

func (f Files) loadCredentials() (credentials.TransportCredentials, error) {
	if f.Certificate == "" || f.Key == "" || f.CA == "" {
		return nil, errors.New("a certificate, its key and a CA certificate are needed, all three")
	}
	pair, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return nil, fmt.Errorf("reading certificate %s with key %s: %w", f.Certificate, f.Key, err)
	}
	text, err := os.ReadFile(f.CA)
	if err != nil {
		return nil, fmt.Errorf("reading the CA certificate: %w", err)
	}
	caPool := x509.NewCertPool()
	if !caPool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("reading the CA certificate %s: it holds no certificate in PEM form", f.CA)
	}
	return credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{pair}, RootCAs: caPool,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: caPool,
	}), nil
}

// reloadingCredentials gives each handshake the credentials that the files hold at that moment.
// Handshakes are rare, so no watcher is needed. controller-runtime's certwatcher does not reload the CA, and gRPC's pemfile
// provider logs the private key when the pair does not match.
type reloadingCredentials struct {
	credentials.TransportCredentials
	files   Files
	problem func(error)

	mu       sync.Mutex
	lastGood credentials.TransportCredentials
}

// currentCredentials reads the files again. If that fails, it reports the error and returns the last good credentials.
func (r *reloadingCredentials) currentCredentials() credentials.TransportCredentials {
	read, err := r.files.loadCredentials()
	if err != nil {
		r.problem(fmt.Errorf("the last good certificates stay in use: %w", err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.lastGood = read
	}
	return r.lastGood
}

// ClientHandshake shows our certificate and checks that of the server.
func (r *reloadingCredentials) ClientHandshake(ctx context.Context, serverName string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return r.currentCredentials().ClientHandshake(ctx, serverName, raw)
}

// ServerHandshake shows our certificate and checks the client's. It reports refusals, because TLS gives the client no reason.
func (r *reloadingCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := r.currentCredentials().ServerHandshake(raw)
	if err != nil && !errors.Is(err, io.EOF) { // a probe of the port ends with EOF
		r.problem(fmt.Errorf("refusing a connection from %s: %w", raw.RemoteAddr(), err))
	}
	return conn, info, err
}

// Clone returns the receiver: only the files change its state.
func (r *reloadingCredentials) Clone() credentials.TransportCredentials { return r }
