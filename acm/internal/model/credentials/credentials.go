// Package credentials reads what a client shows to the servers of an application from files, such as a mounted Secret.
// Files are read for every connection, so that renewed ones are used without a restart.
package credentials

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Files of a TLS client; all empty for plain connections, Cert and Key empty when the servers ask for none.
type Files struct {
	CA, Cert, Key string
	// given has the content of some, which then stand here by their keys.
	given *Given
}

func (f Files) read(file string) ([]byte, error) {
	if text, given := f.given.text(file); given {
		return []byte(text), nil
	}
	return os.ReadFile(file)
}

// Config reads the files; it is nil for plain connections.
func (f Files) Config() (*tls.Config, error) {
	if f == (Files{}) {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.given != nil {
		c.ServerName = f.given.ServerName
	}
	if f.CA != "" {
		text, err := f.read(f.CA)
		if err != nil {
			return nil, fmt.Errorf("reading the CA certificate: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("reading the CA certificate: %s holds no certificate", f.CA)
		}
	}
	if f.Cert != "" || f.Key != "" {
		cert, err1 := f.read(f.Cert)
		key, err2 := f.read(f.Key)
		pair, err := tls.X509KeyPair(cert, key)
		if err := cmp.Or(err1, err2, err); err != nil {
			return nil, fmt.Errorf("reading the client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// Folder is a mounted Secret, or the Secrets of a Policy. Each of its keys may be absent, and so may the folder. The zero value is empty.
type Folder struct {
	Dir string
	// Given is nil unless a Policy or a pod gives something.
	Given *Given
}

// Text is the content of a key without white space around it; empty when there is none.
func (f Folder) Text(key string) (string, error) {
	if text, given := f.Given.text(key); given || f.Dir == "" {
		return strings.TrimSpace(text), nil
	}
	text, err := os.ReadFile(filepath.Join(f.Dir, key))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("reading credentials: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}

// Login reads the keys <prefix>username and <prefix>password.
func (f Folder) Login(prefix string) (user, password string, err error) {
	user, err1 := f.Text(prefix + "username")
	password, err2 := f.Text(prefix + "password")
	return user, password, errors.Join(err1, err2)
}

// TLS are the keys ca.crt, tls.crt and tls.key, as far as they are there. None means plain connections.
func (f Folder) TLS() Files {
	there := func(key string) string {
		text, given := f.Given.text(key)
		if text != "" {
			return key
		}
		file := filepath.Join(f.Dir, key)
		if given || f.Dir == "" {
			return ""
		}
		if _, err := os.Stat(file); err != nil {
			return ""
		}
		return file
	}
	files := Files{CA: there("ca.crt"), Cert: there("tls.crt"), Key: there("tls.key")}
	if given := cmp.Or(f.Given, &Given{}); given.TLS || files != (Files{}) {
		if files.given = given; files.Key == "" {
			files.Cert = "" // it is the server's, published without its key
		}
	}
	return files
}
