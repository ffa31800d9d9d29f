package teampolicy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"oras.land/oras-go/v2/registry/remote/auth"
	registrylogins "oras.land/oras-go/v2/registry/remote/credentials"

	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/systems/common/web"
	"assent.dev/assent/operator/api/v1alpha1"
)

// The keys of Kubernetes' two types of Secret for registries. The older one has only the content of "auths".
const dockerConfig, oldDockerConfig = ".dockerconfigjson", ".dockercfg"

var sourceItems = slices.Concat(allItems, []string{dockerConfig, oldDockerConfig})

// download reaches what collectors reach. That also holds for a registry's token service, and for redirects.
func (n *namespace) download(ctx context.Context, remote bundle.Remote, secret *v1alpha1.NameReference) (*bundle.Content, error) {
	origin, err := remote.Origin()
	if err != nil {
		return nil, err
	}
	address := web.Address(origin)
	if err := n.reachable(address); err != nil {
		return nil, mistake(sourceField, "%v", err)
	}
	folder := credentials.Folder{Given: &credentials.Given{Route: n.route}}
	if secret != nil {
		if folder.Given.Items, err = n.items(ctx, sourceSecretField, &v1alpha1.SecretKeys{NameReference: *secret}, sourceItems); err != nil {
			return nil, err
		}
	}
	if remote.Login, err = loginAt(ctx, origin.Host, folder.Given.Items); err != nil {
		return nil, mistake(sourceSecretField, "%v", err)
	}
	transport := &http.Transport{DialContext: folder.DialPlain, DialTLSContext: n.dialSource(folder, address), MaxResponseHeaderBytes: 64 << 10, DisableCompression: true}
	defer transport.CloseIdleConnections()
	remote.Transport = transport
	return holding(ctx, n.downloading, func() (*bundle.Content, error) {
		if err := n.reads().WaitN(ctx, readsPerSecond/2); err != nil {
			return nil, errTooManyReads
		}
		return holding(ctx, n.registry.downloads, func() (*bundle.Content, error) {
			ctx, cancel := context.WithTimeout(ctx, downloadTimeout)
			defer cancel()
			return remote.Download(ctx)
		})
	})
}

// dialSource shows a client certificate only to the source. Its token service and its storage may have its CA, or a public one.
func (n *namespace) dialSource(folder credentials.Folder, source string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, downloadTimeout) // http.Transport goes on after the request has ended
		defer cancel()
		if strings.EqualFold(address, source) {
			return folder.DialTLS(ctx, network, address, n.name)
		}
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		roots.AppendCertsFromPEM([]byte(folder.Given.Items["ca.crt"]))
		host, _, _ := net.SplitHostPort(address) //nolint:errcheck // route refuses such an address
		if address, err = n.route(ctx, address); err != nil {
			return nil, err
		}
		return (&tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: host, MinVersion: tls.VersionTLS12}}).DialContext(ctx, network, address)
	}
}

// loginAt is the Secret's login for a host. No error has a value of the Secret.
func loginAt(ctx context.Context, host string, items map[string]string) (auth.Credential, error) {
	text := func(key string) string { return strings.TrimSpace(items[key]) }
	config := text(dockerConfig)
	if old := text(oldDockerConfig); config == "" && old != "" {
		config = `{"auths": ` + old + `}`
	}
	switch {
	case text("username") != "":
		return auth.Credential{Username: text("username"), Password: text("password")}, nil
	case text("token") != "" || config == "":
		return auth.Credential{AccessToken: text("token")}, nil
	}
	store, err := registrylogins.NewMemoryStoreFromDockerConfig([]byte(config))
	if err != nil {
		return auth.EmptyCredential, fmt.Errorf("%s cannot be read; create the Secret with kubectl create secret docker-registry", dockerConfig)
	}
	names := []string{host, strings.TrimSuffix(host, ":443")}
	if host == "registry-1.docker.io" { // docker login and kubectl write https://index.docker.io/v1/
		names = append(names, "index.docker.io", "docker.io")
	}
	for _, name := range names {
		if login, err := store.Get(ctx, name); err == nil && login != auth.EmptyCredential {
			return login, nil
		}
	}
	return auth.EmptyCredential, fmt.Errorf("%s has no login for %s; create the Secret with --docker-server=%[2]s", dockerConfig, host)
}
