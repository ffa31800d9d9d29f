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

// Files name the PEM files with which one end shows who it is and knows whom to trust. Both ends have all three: nobody
// without a certificate is answered.
type Files struct {
	// Certificate may hold intermediate ones after its own.
	Certificate string
	Key         string
	// CA holds the CAs that sign the certificates of the other end.
	CA string
}

// OrFromEnvironment gives the files of the folder $ASSENT_TLS when none is named, so that a person names them once for many commands.
func (f Files) OrFromEnvironment() Files {
	dir := os.Getenv("ASSENT_TLS")
	if f != (Files{}) || dir == "" {
		return f
	}
	return Files{Certificate: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"), CA: filepath.Join(dir, "ca.crt")}
}

// Credentials are for a server or a client. The first read of the files must succeed.
// They are read again at every handshake, so a rotated certificate or CA counts from the next connection on.
// While the files cannot be read, their last good content stays in use.
//
// Problem gets each read error, and the reason for each refused client. It may be nil, and is called concurrently.
func (f Files) Credentials(problem func(error)) (credentials.TransportCredentials, error) {
	now, err := f.read()
	if err != nil {
		return nil, err
	}
	if problem == nil {
		problem = func(error) {}
	}
	return &rereading{TransportCredentials: now, files: f, problem: problem, good: now}, nil
}

func (f Files) read() (credentials.TransportCredentials, error) {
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
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("reading the CA certificate %s: it holds no certificate in PEM form", f.CA)
	}
	return credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{pair}, RootCAs: authorities,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: authorities,
	}), nil
}

// rereading gives each handshake the credentials that the files hold at that moment.
// Handshakes are rare, so no watcher is needed. controller-runtime's certwatcher does not reload the CA, and gRPC's pemfile
// provider logs the private key when the pair does not match.
type rereading struct {
	credentials.TransportCredentials
	files   Files
	problem func(error)

	mu   sync.Mutex
	good credentials.TransportCredentials
}

func (r *rereading) now() credentials.TransportCredentials {
	read, err := r.files.read()
	if err != nil {
		r.problem(fmt.Errorf("the last good certificates stay in use: %w", err))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.good = read
	}
	return r.good
}

// ClientHandshake shows our certificate and checks that of the server.
func (r *rereading) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return r.now().ClientHandshake(ctx, authority, raw)
}

// ServerHandshake shows our certificate and checks the client's. It reports refusals, because TLS tells the client no reason.
func (r *rereading) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := r.now().ServerHandshake(raw)
	if err != nil && !errors.Is(err, io.EOF) { // as probes of the port end
		r.problem(fmt.Errorf("refusing a connection from %s: %w", raw.RemoteAddr(), err))
	}
	return conn, info, err
}

// Clone returns the receiver: only the files change its state.
func (r *rereading) Clone() credentials.TransportCredentials { return r }
