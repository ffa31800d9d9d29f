// Package credentials reads the logins and certificates for an application's servers, from a mounted Secret or a Policy's Secrets.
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

// Files names the files of a TLS client. All are empty for plain connections. Cert and Key are empty without a client certificate.
type Files struct {
	CA, Cert, Key string
	// given has the content of the items that are in no file. For those, the fields above have the item's key and no path.
	given *Given
}

// readItem returns the given item with that key, or else the content of the file at that path.
func (f Files) readItem(file string) ([]byte, error) {
	if text, given := f.given.lookupItem(file); given {
		return []byte(text), nil
	}
	return os.ReadFile(file)
}

// Config returns the TLS configuration from the files, or nil for plain connections.
func (f Files) Config() (*tls.Config, error) {
	if f == (Files{}) {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.given != nil {
		c.ServerName = f.given.ServerName
	}
	if f.CA != "" {
		text, err := f.readItem(f.CA)
		if err != nil {
			return nil, fmt.Errorf("reading the CA certificate: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("reading the CA certificate: %s holds no certificate", f.CA)
		}
	}
	if f.Cert != "" || f.Key != "" {
		cert, err1 := f.readItem(f.Cert)
		key, err2 := f.readItem(f.Key)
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
	// Given is nil unless a Policy or a pod's spec supplies credentials.
	Given *Given
}

// Text returns the content of a key without surrounding white space, or "" if the key is absent.
func (f Folder) Text(key string) (string, error) {
	if text, given := f.Given.lookupItem(key); given || f.Dir == "" {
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

// TLS returns those of ca.crt, tls.crt and tls.key that the folder has. The zero value means plain connections.
func (f Folder) TLS() Files {
	files := Files{CA: f.locateItem("ca.crt"), Cert: f.locateItem("tls.crt"), Key: f.locateItem("tls.key")}
	given := f.givenOrEmpty()
	if !given.TLS && files == (Files{}) {
		return files
	}
	files.given = given
	if files.Key == "" {
		files.Cert = "" // it is the server's certificate, published without its key
	}
	return files
}

// locateItem returns the key itself for a given item, the path for a file, and "" if the item is absent.
func (f Folder) locateItem(key string) string {
	text, given := f.Given.lookupItem(key)
	if text != "" {
		return key
	}
	if given || f.Dir == "" {
		return ""
	}
	file := filepath.Join(f.Dir, key)
	if _, err := os.Stat(file); err != nil {
		return ""
	}
	return file
}

func (f Folder) givenOrEmpty() *Given {
	if f.Given == nil {
		return &Given{}
	}
	return f.Given
}
