package credentials

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"
)

// Items are what collectors read of a Secret.
var Items = [...]string{"username", "password", "token", "mechanism", "sentinel-username", "sentinel-password", "ca.crt", "tls.crt", "tls.key"}

// Login is all that a folder shows at one moment. Equal logins reach a server in the same way.
type Login struct {
	items      [len(Items)]string
	found, tls bool
	serverName string
}

// Whole reads the folder's files, and leaves out what single pods get.
func (f Folder) Whole() (l Login, err error) {
	for i, item := range Items {
		var failed error
		l.items[i], failed = f.Text(item)
		err = errors.Join(err, failed)
	}
	given := cmp.Or(f.Given, &Given{})
	l.found, l.tls, l.serverName = given.Found, f.TLS() != Files{}, given.ServerName
	return l, err
}

// Encrypts says whether the login uses TLS.
func (l Login) Encrypts() bool { return l.tls }

// Trusting is the login with the CA of the next one added. etcd shows a new certificate as soon as its file changes, and knows the
// clients' CA only from its start (client/pkg/transport/listener.go).
func (l Login) Trusting(next Login) Login {
	ca := slices.Index(Items[:], "ca.crt")
	if own := l.items[ca]; own != "" && !strings.Contains(own, next.items[ca]) {
		l.items[ca] = own + "\n" + next.items[ca]
	}
	return l
}

// At is the login of the pod with that IP address.
func (f Folder) At(ip string, common Login) Login {
	if own, differs := cmp.Or(f.Given, &Given{}).Except[ip]; differs {
		return own
	}
	return common
}

// exceptAt is the folder of a pod that has a login of its own.
func (f Folder) exceptAt(address string) Folder {
	ip, _, _ := net.SplitHostPort(address) //nolint:errcheck // such an address is no pod's
	l, differs := f.Given.Except[ip]
	if !differs {
		return f
	}
	own := &Given{Items: map[string]string{}, Alone: true, Found: l.found, TLS: l.tls, ServerName: l.serverName, Route: f.Given.Route}
	for i, item := range Items {
		own.Items[item] = l.items[i]
	}
	return Folder{Given: own}
}

// Each is the folder, and those of the pods and servers that have their own.
func (f Folder) Each() []Folder {
	all := []Folder{f}
	for ip := range cmp.Or(f.Given, &Given{}).Except {
		all = append(all, f.exceptAt(net.JoinHostPort(ip, "0")))
	}
	for address := range cmp.Or(f.Given, &Given{}).Servers {
		all = append(all, f.To(address))
	}
	return all
}
