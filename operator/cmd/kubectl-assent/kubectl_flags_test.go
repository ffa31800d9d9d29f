package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"
)

func TestKubectlsFlagsSelectTheClusterAndTheUser(t *testing.T) {
	var seen atomic.Pointer[http.Header]
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		seen.Store(&r.Header)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer server.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf(`
current-context: usual
contexts: [{name: usual, context: {cluster: usual, user: usual}}]
clusters: [{name: usual, cluster: {server: %q}}, {name: other, cluster: {server: %[1]q, insecure-skip-tls-verify: true}}]
users: [{name: usual, user: {token: usual}}, {name: other, user: {token: other}}]
`, server.URL)
	require.NoError(t, os.WriteFile(kubeconfig, []byte(text), 0o600))

	var said strings.Builder
	args := strings.Fields("kubectl-assent pause db --cluster other --user other --as ann --as-group a --as-group b --kubeconfig " + kubeconfig)
	require.Equal(t, 1, run(t.Context(), args, &plugin{out: &said, err: &said, clock: clock.RealClock{}}))

	require.NotNil(t, seen.Load(), said.String())
	header := *seen.Load()
	require.Equal(t, "Bearer other", header.Get("Authorization"))
	require.Equal(t, "ann", header.Get("Impersonate-User"))
	require.Equal(t, []string{"a", "b"}, header.Values("Impersonate-Group"))
}

func TestCommandsRepeatKubectlsFlags(t *testing.T) {
	p := &plugin{}
	why, _, err := p.rootCommand().Find([]string{"why"})
	require.NoError(t, err)
	given := "-n shop --request-timeout 5s --cluster prod --as-group a,b --as-group c --token secret --tls-server-name acm"
	require.NoError(t, why.ParseFlags(strings.Fields(given)))

	require.Equal(t, []string{"--as-group=a,b", "--as-group=c", "--cluster=prod", "--token=secret"}, givenKubectlFlags(why), "for a drain")
	require.Equal(t, "kubectl assent why db-1 --tls-server-name=acm -n shop --as-group=a,b --as-group=c --cluster=prod", p.userShell(why).Why("shop", "db-1"))
}

func TestRequestTimeout(t *testing.T) {
	for given, want := range map[string]time.Duration{"5": 5 * time.Second, "2m": 2 * time.Minute, "0": 0} {
		p := &plugin{}
		require.NoError(t, p.rootCommand().ParseFlags([]string{"--request-timeout", given}))
		require.Equal(t, want, p.requestTimeout, given)
	}
	err := (&plugin{}).rootCommand().ParseFlags([]string{"--request-timeout", "soon"})
	require.ErrorContains(t, err, "--request-timeout")
}

func TestAMissingKubeconfigIsNamed(t *testing.T) {
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "missing"))
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	p := &plugin{}
	p.rootCommand()
	_, err := p.connect()
	require.ErrorContains(t, err, "reading the kubeconfig (--kubeconfig, --context, --cluster, --user, --as)")
}
