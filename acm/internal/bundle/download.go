package bundle

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"

	"github.com/open-policy-agent/opa/v1/ast"
	opa "github.com/open-policy-agent/opa/v1/bundle"
	"github.com/open-policy-agent/opa/v1/download"
	"github.com/open-policy-agent/opa/v1/logging"
	"github.com/open-policy-agent/opa/v1/plugins"
	"github.com/open-policy-agent/opa/v1/plugins/rest"
	"oras.land/oras-go/v2/registry"
)

const (
	// mostDownloaded bounds all replies of one download together, each counted with replyCost more.
	mostDownloaded = 2 << 20
	replyCost      = 32 << 10
)

// Remote is a bundle in an OCI registry or on a bundle server.
type Remote struct {
	// Name is what problems call it.
	Name string
	// OCI or URL is where it is. Digest is that of the file at URL, or empty.
	OCI, URL, Digest string
	// Key may be nil.
	Key *Key
	// Vet sees the verified content before OPA parses it in this process. Its error ends the download.
	Vet func(*Content) error
	// Transport makes every request, also after a redirect. Prepare adds the credentials.
	Transport http.RoundTripper
	Prepare   func(*http.Request) error
}

// Origin is the server that has the bundle, and what is asked of it. The error is a Problems.
func (r Remote) Origin() (server *url.URL, resource string, err error) {
	if r.URL != "" {
		u, err := url.Parse(r.URL)
		if err != nil || u.Host == "" || u.User != nil {
			return nil, "", problemsIn(r.Name, "want https://HOST/PATH.tar.gz; a user and a password belong in secretRef")
		}
		return &url.URL{Scheme: u.Scheme, Host: u.Host}, u.RequestURI(), nil
	}
	scheme := "https"
	resource, plain := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(r.OCI, "oci://"), "https://"), "http://")
	if plain {
		scheme = "http"
	}
	ref, err := registry.ParseReference(resource)
	if err != nil || ref.Reference == "" {
		return nil, "", problemsIn(r.Name, "want HOST/NAME:TAG or HOST/NAME@sha256:DIGEST")
	}
	return &url.URL{Scheme: scheme, Host: ref.Host()}, resource, nil
}

// Pinned says whether the content can never change.
func (r Remote) Pinned() bool { return r.Digest != "" || strings.Contains(r.OCI, "@") }

// Download fetches the bundle with OPA's downloader. A Problems says that the source has a wrong bundle, any other error that it is down.
func (r Remote) Download(ctx context.Context) (c *Content, err error) {
	configs := []*opa.VerificationConfig{nil}
	if r.Key != nil {
		configs = r.Key.configs
	}
	// The downloader takes one key.
	for _, config := range configs {
		t := &inspecting{Remote: r}
		if c, err = t.download(ctx, config); err == nil {
			return c, nil
		}
		if refused := t.refused.Load(); refused != nil {
			return nil, *refused
		}
		if t.content.Load() == nil {
			break
		}
	}
	return nil, fmt.Errorf("%s: %w", r.Name, err)
}

// inspecting sees each reply before OPA does. OPA bounds the size of each file but not their number, and takes a registry's
// word for which manifest has the digest that was asked for (v1/download, ociTarget.Resolve).
type inspecting struct {
	Remote
	read atomic.Int64
	// content is that of the only tarball among the replies, which OPA has checked too if it reports a bundle.
	content atomic.Pointer[Content]
	refused atomic.Pointer[error]
}

// NewClient is for rest.HTTPAuthPlugin, the only way to give OPA a transport.
func (t *inspecting) NewClient(rest.Config) (*http.Client, error) {
	return &http.Client{Transport: t}, nil
}

// Prepare is for rest.HTTPAuthPlugin.
func (t *inspecting) Prepare(r *http.Request) error { return t.Remote.Prepare(r) }

// RoundTrip reads the whole reply.
func (t *inspecting) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, mostDownloaded))
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}
	if err := t.inspect(request, response, body); err != nil {
		t.refused.Store(&err)
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

func (t *inspecting) inspect(request *http.Request, response *http.Response, body []byte) error {
	if t.read.Add(int64(len(body))+replyCost) > mostDownloaded {
		return problemsIn(t.Name, "the source answers with more than %d MiB; want one bundle of at most %d KiB", mostDownloaded>>20, MaxTeamBytes>>10)
	}
	if response.StatusCode != http.StatusOK {
		return nil
	}
	_, pinned, _ := strings.Cut(t.OCI, "@")
	if has := response.Header.Get("Docker-Content-Digest"); request.Method == http.MethodHead && pinned != "" && has != pinned {
		return problemsIn(t.Name, "the registry answers with digest %.80q, want %s", has, pinned)
	}
	if has := fmt.Sprintf("sha256:%x", sha256.Sum256(body)); t.Digest != "" && has != t.Digest {
		return problemsIn(t.Name, "%s has digest %s, want %s", path.Base(request.URL.Path), has, t.Digest)
	}
	if t.OCI != "" && !bytes.HasPrefix(body, []byte{0x1f, 0x8b}) { // no gzip (RFC 1952): a manifest or a token
		return nil
	}
	c, err := Unpack(t.Name, body)
	if err != nil {
		return err
	}
	if !t.content.CompareAndSwap(nil, c) {
		return problemsIn(t.Name, "the image has several tarballs; push one bundle")
	}
	if t.Key == nil && c.Signatures != nil {
		return problemsIn(t.Name, "the bundle is signed; write its public key into spec.bundle.verify.publicKey")
	}
	if err := t.Key.Verify(c); err != nil {
		return err
	}
	return t.Vet(c)
}

func (t *inspecting) download(ctx context.Context, key *opa.VerificationConfig) (*Content, error) {
	server, resource, err := t.Origin()
	if err != nil {
		return nil, err
	}
	service, err := json.Marshal(map[string]any{"url": server.String(), "credentials": map[string]string{"plugin": "team"}})
	if err != nil {
		return nil, err
	}
	client, err := rest.New(service, nil, rest.Logger(logging.NewNoOpLogger()), rest.AuthPluginLookup(func(string) rest.HTTPAuthPlugin { return t }))
	if err != nil {
		return nil, err
	}
	var taken atomic.Bool
	config, parser := download.Config{Trigger: new(plugins.TriggerManual)}, ast.ParserOptions{RegoVersion: ast.RegoV1}
	keep := func(_ context.Context, u download.Update) error {
		taken.Store(u.Bundle != nil)
		return nil
	}
	trigger := download.New(config, client, resource).WithCallback(keep).WithBundleVerificationConfig(key).WithBundleParserOpts(parser).Trigger
	if t.OCI != "" {
		store, err := os.MkdirTemp("", "assent-oci-")
		if err != nil {
			return nil, fmt.Errorf("the ACM needs a writable $TMPDIR: %w", err)
		}
		defer os.RemoveAll(store)
		oci := download.NewOCI(config, client, resource, store).WithCallback(keep).WithBundleVerificationConfig(key).WithBundleParserOpts(parser)
		defer oci.Stop(ctx)
		trigger = oci.Trigger
	}
	if err := trigger(ctx); err != nil {
		return nil, err
	}
	if !taken.Load() || t.content.Load() == nil {
		return nil, errors.New("the server sends no bundle")
	}
	return t.content.Load(), nil
}
