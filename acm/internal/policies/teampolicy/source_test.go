//go:build integration

package teampolicy

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	"assent.dev/assent/test/harness/certs"
)

// signer gives a certificate, and signs bundles with its key.
func signer(t *testing.T) (public string, sign func(code string) []byte) {
	dir := t.TempDir()
	certs.New(t, "signer").Issue(dir, "signer")
	read := func(file string) []byte {
		raw, err := os.ReadFile(file)
		require.NoError(t, err)
		return raw
	}
	return string(read(filepath.Join(dir, certs.Certificate))), func(code string) []byte {
		return read(bundletest.Tarball(t, dir, "b.tar.gz", bundleSaying("orders", code), bundle.SigningKey{Path: filepath.Join(dir, certs.Key), Algorithm: "ES256"}))
	}
}

func TestSource(t *testing.T) {
	public, sign := signer(t)
	foreign, forge := signer(t)
	var served atomic.Value
	elsewhere := newMember(t, "")
	elsewhere.Start()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/moved":
			http.Redirect(w, r, elsewhere.URL, http.StatusFound)
		case r.URL.Path == "/private" && r.Header.Get("Authorization") != "Bearer open":
			w.WriteHeader(http.StatusUnauthorized)
		default:
			w.Header().Set("Docker-Content-Digest", "sha256:"+strings.Repeat("1", 64))
			fmt.Fprintf(w, "%s", served.Load())
		}
	}))
	defer server.Close()
	verify := fmt.Sprintf("verify: {algorithm: ES256, publicKey: %q}", public)
	one, zeros := sign("orders.one"), "sha256:"+strings.Repeat("0", 64)

	t.Run("at apply", func(t *testing.T) {
		u := newTenant(t, "", server.Listener.Addr().String())
		url := fmt.Sprintf("url: %q, ", server.URL+"/b")
		for _, c := range []struct {
			served     []byte
			spec, want string
		}{
			{one, url + verify + fmt.Sprintf(", digest: 'sha256:%x'", sha256.Sum256(one)), "^/$"},
			{one, url + fmt.Sprintf("verify: {algorithm: ES256, publicKey: %q}", foreign+public), "^/$"},
			{one, url + verify + ", digest: '" + zeros + "'", "has digest .*/$"},
			{one, url, "write its public key .*/$"},
			{one, url + "verify: {publicKey: secret}", "^spec.bundle.verify.publicKey: RS256 wants a public key"},
			{forge("orders.one"), url + verify, "^spec.bundle/.signatures.json: .*/$"},
			{make([]byte, 2<<20), url, "more than 2 MiB.*/$"},
			{one, fmt.Sprintf("oci: '%s/orders@%s'", server.URL, zeros), "the registry answers with digest .*/$"},
			{one, fmt.Sprintf("url: '%s/moved'", server.URL), "^/the rules are not checked yet, and decide nothing.*kubectl describe policies.assent.dev orders -n team.*out of reach"},
		} {
			served.Store(c.served)
			problems, warnings := u.check("bundle: {%s}", c.spec)
			require.Regexp(t, c.want, problems+"/"+warnings)
		}
		require.Zero(t, elsewhere.calls.Load())
	})

	t.Run("ConfigMap", func(t *testing.T) {
		u := newTenant(t, "")
		require.Contains(t, u.policy("bundle: {configMapRef: {name: rules}}").GetProblem(), "not found")
		for _, code := range []string{"orders.one", "orders.two"} {
			u.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: rules}, data: %s}", asJSON(t, bundleSaying("orders", code)))
			u.decides(code)
		}
		packed := u.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: rules}, binaryData: {b.tar.gz: %s}}", asJSON(t, one))
		u.decides("orders.one")
		require.NoError(t, cluster.admin.Delete(t.Context(), packed))
		u.hasProblem("not found")
		require.Equal(t, "defer orders.one: no", u.decide("orders"))
	})

	t.Run("server", func(t *testing.T) {
		u := newTenant(t, "", server.Listener.Addr().String())
		u.secret("server", map[string]string{"token": "open"})
		served.Store(one)
		spec := fmt.Sprintf("bundle: {url: '%s/private', secretRef: {name: server}, intervalSeconds: 2, %s}", server.URL, verify)
		u.policy("%s", spec)
		u.decides("orders.one")
		served.Store(forge("orders.forged"))
		u.hasProblem(".signatures.json")
		require.Equal(t, "defer orders.one: no", u.decide("orders"))
		served.Store(sign("orders.two"))
		u.decides("orders.two")

		server.Close()
		u.storeLastGood()
		u.stop()
		u.start(u.o)
		u.hasProblem("connection refused")
		require.Equal(t, "defer orders.two: no", u.decide("orders"), "a restart needs no source")
		u.policy("%s, rego: %q", spec, closing)
		u.decides("orders.closing")
	})
}

// storeLastGood does the operator's part.
func (u *tenant) storeLastGood() {
	r := u.report(nil)
	u.store(r.GetLastGood(), r.GetUid())
}

func (u *tenant) store(lastGood []byte, uid string) {
	u.apply(`{apiVersion: apps/v1, kind: ControllerRevision, revision: 1, data: %s, metadata: {name: good,
		ownerReferences: [{apiVersion: assent.dev/v1alpha1, kind: Policy, name: orders, uid: %q, controller: true}]}}`, lastGood, uid)
	patch := client.RawPatch(types.MergePatchType, []byte(`{"status": {"lastGood": "good"}}`))
	require.NoError(u, cluster.admin.Status().Patch(u.Context(), u.Object(u.ns, "orders").DeepCopy(), patch))
}
