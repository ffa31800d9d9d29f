package cli

import (
	"encoding/json"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	"assent.dev/assent/acm/internal/serving/server"
)

// running is an ACM that decides for the two pods of appFacts, app-1 on a busy node; it gives the address.
func running(t *testing.T, options ...grpc.ServerOption) string {
	t.Helper()
	policy, _, err := loadPolicy(t.Context(), bundletest.Write(t, t.TempDir(), "app", looking(busyNode)), time.Minute)
	require.NoError(t, err)
	seen, err := facts.FromJSON([]byte(appFacts))
	require.NoError(t, err)
	var ids atomic.Int32
	s := server.New(server.Options{
		Policies: singlePolicy{policy}, Clock: clock.RealClock{}, Log: logr.Discard(), Decisions: unlogged{},
		BundleStatus: func(string) (string, string) { return "", "" },
		Facts: func(a decision.ApplicationRef, published func(*facts.Snapshot)) (contract.Facts, func()) {
			store := facts.NewStore(published)
			if a.Name == "app" {
				now := decision.Unix(clock.RealClock{}.Now())
				pods := map[string]*facts.Pod{}
				for name, p := range seen.Pods().All() {
					pods[name] = p
				}
				store.Apply(facts.Changes{At: now, Pods: pods, Reports: []facts.Report{{Collector: facts.Kubernetes, OK: true, AsOf: now}}})
			}
			return &staticFacts{Store: store}, func() {}
		},
		NewID: func() string { return "d" + strconv.Itoa(int(ids.Add(1))) }, Ready: func() bool { return true },
	})
	g, _ := server.GRPC(s, options...)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served := make(chan error, 1)
	go func() { served <- g.Serve(listener) }()
	t.Cleanup(func() {
		s.Stop()
		g.GracefulStop()
		require.NoError(t, <-served)
	})
	return listener.Addr().String()
}

type unlogged struct{}

func (unlogged) Decided(contract.Entry) {}

func TestPreviewPrintsWhatARunningACMWouldSay(t *testing.T) {
	address := running(t)
	preview := func(args ...string) (int, string) {
		return acm(append([]string{"preview", "--address", address, "--namespace", "default", "--application", "app", "--policy", "app"}, args...)...)
	}
	code, out := preview("--type", "deployment", "--pod", "app-0")
	require.Zero(t, code, out)
	require.Regexp(t, `^VERDICT +POD +TYPE/STAGE +REASON +MESSAGE\napprove +app-0 +deployment/remove`, out)
	code, out = preview("--type", "deployment", "--node", "n-1")
	require.Zero(t, code, out)
	require.Regexp(t, `(?m)^defer +app-1 +deployment/remove +own\.node +a busy node$`, out)

	code, out = preview("--type", "deployment", "--pod", "app-1", "-o", "json")
	require.Zero(t, code, out)
	var records []map[string]any
	require.NoError(t, json.Unmarshal([]byte(out), &records))
	require.Len(t, records, 1)
	require.Equal(t, true, records[0]["preview"])
	require.Equal(t, "defer", records[0]["result"].(map[string]any)["verdict"])

	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"no such pod":  {[]string{"--type", "deployment", "--pod", "app-7"}, "acm: the ACM knows no such pod of default/app; check --namespace"},
		"one unknown":  {[]string{"--type", "deployment", "--pod", "app-0,app-7"}, "acm: the ACM knows no pod app-7 of default/app, so there is no decision for it; check --pod"},
		"the other":    {[]string{"--type", "deployment", "--pod", "app-7,app-0"}, "approve  app-0"},
		"no such type": {[]string{"--type", "deploy", "--pod", "app-0"}, `acm: --type is "deploy", want one of: deployment, disruption, scale-in`},
		"no pods":      {[]string{"--type", "deployment"}, "at least one of the flags in the group [pod node zone] is required"},
		"no format":    {[]string{"--type", "deployment", "--pod", "app-0", "-o", "xml"}, `--output is "xml", want table or json`},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := preview(c.args...)
			require.Equal(t, 1, code)
			require.Contains(t, out, c.want)
		})
	}
}

func TestPreviewOfAnApplicationWithoutFactsDoesNotSayThatItHasNoSuchPod(t *testing.T) {
	preview := []string{"preview", "--address", running(t), "--namespace", "default", "--application", "new", "--policy", "app", "--type", "deployment"}
	code, out := acm(append(preview, "--pod", "new-0")...)
	require.Zero(t, code, out)
	require.Regexp(t, `(?m)^defer +new-0 +deployment/remove +facts\.missing +this ACM has just started to watch the application`, out)
	code, out = acm(append(preview, "--node", "n-1")...)
	require.Equal(t, 1, code)
	require.Contains(t, out, "Unavailable: facts.missing: this ACM has just started to watch the application")
}

func TestPreviewShowsItsCertificateAndKnowsTheACMByItsName(t *testing.T) {
	ours, theirs := secured(t, "on-call")
	shown, err := ours.Credentials(nil)
	require.NoError(t, err)
	_, port, err := net.SplitHostPort(running(t, grpc.Creds(shown)))
	require.NoError(t, err)
	preview := func(args ...string) (int, string) {
		return acm(append([]string{"preview", "--address", "localhost:" + port, "--namespace", "default", "--application", "app", "--policy", "app",
			"--type", "deployment", "--pod", "app-0", "--tls-cert", theirs.Certificate, "--tls-key", theirs.Key, "--tls-ca", theirs.CA}, args...)...)
	}
	code, out := preview("--tls-server-name", "127.0.0.1")
	require.Zero(t, code, out)
	require.Contains(t, out, "approve")
	code, out = preview()
	require.Equal(t, 1, code)
	require.Contains(t, out, "localhost", "as behind a port-forward, its certificate has another name")
	code, out = acm("preview", "--address", "localhost:"+port, "--namespace", "default", "--application", "app", "--type", "deployment", "--pod", "app-0")
	require.Equal(t, 1, code)
	require.Contains(t, out, "the ACM seems to require TLS: add --tls-cert")
	code, out = preview("--tls-cert", "/nowhere")
	require.Equal(t, 1, code)
	require.Contains(t, out, "reading certificate /nowhere")
}

func TestPreviewSaysWhomItCouldNotReach(t *testing.T) {
	nobody := unused(t)
	code, out := acm("preview", "--address", nobody, "--namespace", "d", "--application", "a", "--type", "swap", "--pod", "a-0")
	require.Equal(t, 1, code)
	require.Contains(t, out, "acm: asking the ACM at "+nobody+": Unavailable: ")
}
