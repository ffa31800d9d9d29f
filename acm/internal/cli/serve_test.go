package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	"assent.dev/assent/proto/acm/transport"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/certs"
	"assent.dev/assent/test/child"
	"assent.dev/assent/test/controlplane"
	"assent.dev/assent/test/wait"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

// log is a buffer that a process may write while a test reads.
type log struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// served is `acm serve` as it runs, against a real API server.
type served struct {
	acm     acmv1.ClusterManagerServiceClient
	health  healthpb.HealthClient
	web     string
	metrics string
	out     *log
	stop    func() error
}

// anyPort is an address with a port that nobody else can take before the process listens there.
const anyPort = "127.0.0.1:0"

// address waits until the process tells where it serves gRPC, health or metrics.
func (l *log) address(t *testing.T, of string) string {
	t.Helper()
	told := regexp.MustCompile(`"msg":"serving".*"` + of + `":"([^"]+)"`)
	return told.FindStringSubmatch(wait.Value(t, "the address of "+of, l.String, told.MatchString))[1]
}

func startServe(t *testing.T, kubeconfig, id, dir string, peers ...string) *served {
	t.Helper()
	out := &log{}
	ctx, cancel := context.WithCancel(t.Context())
	ids, ended := 0, make(chan error, 1)
	var mu sync.Mutex
	env := Env{Stdout: out, Stderr: out, NewID: func() string {
		mu.Lock()
		defer mu.Unlock()
		ids++
		return fmt.Sprintf("%s-%d", id, ids)
	}}
	go func() {
		ended <- serve(ctx, serveOptions{bundles: dir, listen: anyPort, health: anyPort, metrics: anyPort, console: anyPort, kubeconfig: kubeconfig,
			peers: peers, decisionLog: "-"}, env, logr.FromSlogHandler(slog.NewJSONHandler(out, nil)))
	}()
	conn, err := grpc.NewClient(out.address(t, "grpc"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	s := &served{
		acm: acmv1.NewClusterManagerServiceClient(conn), health: healthpb.NewHealthClient(conn),
		web: "http://" + out.address(t, "health"), metrics: "http://" + out.address(t, "metrics"), out: out,
	}
	s.stop = sync.OnceValue(func() error {
		cancel()
		err := <-ended
		require.NoError(t, conn.Close())
		return err
	})
	t.Cleanup(func() { require.NoError(t, s.stop(), out) })
	wait.For(t, "the ACM to serve", func() bool {
		h, err := s.health.Check(ctx, &healthpb.HealthCheckRequest{})
		return err == nil && h.GetStatus() == healthpb.HealthCheckResponse_SERVING
	})
	return s
}

func get(t *testing.T, url string) (int, string) {
	t.Helper()
	r, err := http.Get(url) //nolint:noctx // a test's own server
	require.NoError(t, err)
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	require.NoError(t, err)
	return r.StatusCode, string(text)
}

// evaluate asks for a deployment of app-0 and gives its only decision.
func (s *served) evaluate(t *testing.T, number uint64) *acmv1.Decision {
	t.Helper()
	r, err := s.acm.Evaluate(t.Context(), &acmv1.EvaluateRequest{
		Application: &acmv1.Application{Namespace: "default", Name: "app", Policy: "redis"}, RequestNumber: number,
		Session:                   &acmv1.Session{Id: "s", Term: 1, Age: durationpb.New(time.Hour)},
		ApplicationMaxUnavailable: 1,
		Sets:                      []*acmv1.PodSet{{Name: "app", MaxUnavailable: 1, Wanted: []*acmv1.IndexRange{{}}, EverAvailable: []*acmv1.IndexRange{{}}}},
		Instances: []*acmv1.Instance{{Operation: "op", Type: acmv1.OperationType_OPERATION_TYPE_DEPLOYMENT, Stage: acmv1.Stage_STAGE_REMOVE,
			State: acmv1.InstanceState_INSTANCE_STATE_WAITING, Set: "app", Pod: "app-0", Key: "k"}},
	})
	require.NoError(t, err)
	require.Len(t, r.GetDecisions(), 1)
	return r.GetDecisions()[0]
}

func TestServeDecidesFromARealClusterAndKeepsNoLease(t *testing.T) {
	cp := controlplane.ForTest(t, controlplane.Options{})
	client, err := kubernetes.NewForConfig(cp.Config())
	require.NoError(t, err)
	runningPod(t, client)
	dir := t.TempDir()
	bundletest.Write(t, dir, "redis", bundletest.Bundle("redis"))

	one := startServe(t, cp.Kubeconfig(), "one", dir)
	var code int
	var text string
	wait.For(t, "/readyz to name no bundle that still loads", func() bool {
		code, text = get(t, one.web+"/readyz")
		require.Equal(t, http.StatusOK, code, text)
		return text == "ok\n"
	})
	var d *acmv1.Decision
	number := uint64(0)
	decided := func(s *served, verdict acmv1.Verdict, reason string) {
		t.Helper()
		wait.NoError(t, verdict.String()+" "+reason, func() error {
			number++
			if d = s.evaluate(t, number); d.GetVerdict() != verdict || reason != "" && d.GetReasons()[0].GetCode() != reason {
				return fmt.Errorf("the decision is %v\n%s", d, s.out)
			}
			return nil
		})
	}
	decided(one, acmv1.Verdict_VERDICT_APPROVE, "")

	// The policy is edited on disk: live, without a restart; and one that is bad changes nothing but is told.
	denying := "package apps.redis\n\ndeny contains {\"code\": \"redis.frozen\", \"message\": \"no deployments this week\"}\n\ndefer := set()\n\napprove if input.operation.type == \"deployment\"\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "redis", "policy_test.rego"), []byte("package apps.redis_test\n\ntest_frozen if count(data.apps.redis.deny) == 1\n"), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "redis", "policy.rego"), []byte(denying), 0o600))
	decided(one, acmv1.Verdict_VERDICT_DENY, "redis.frozen")
	require.Equal(t, "no deployments this week", d.GetReasons()[0].GetMessage())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "redis", "policy.rego"), []byte("package apps.redis\n\nx := ]\n"), 0o600))
	wait.For(t, "/readyz to name the bad line", func() bool {
		code, text = get(t, one.web+"/readyz")
		return code == http.StatusOK && strings.Contains(text, "redis/policy.rego:3:")
	})
	decided(one, acmv1.Verdict_VERDICT_DENY, "redis.frozen")
	_, text = get(t, one.metrics+"/metrics")
	require.Contains(t, text, `assent_acm_bundle_invalid{policy="redis"} 1`)
	require.Contains(t, text, `assent_acm_lease_held{application="app",cluster="",namespace="default"} 1`)
	bundletest.Write(t, dir, "redis", bundletest.Bundle("redis"))
	decided(one, acmv1.Verdict_VERDICT_APPROVE, "")

	// A second process decides beside the first one, and without it.
	first := one.out.address(t, "grpc")
	two := startServe(t, cp.Kubeconfig(), "two", dir, first)
	inspect := []string{"inspect", "--address", two.out.address(t, "grpc")}
	wait.For(t, "the applications of its peer", func() bool {
		_, out := acm(inspect...)
		return strings.Contains(out, "default/app")
	})
	_, text = get(t, "http://"+two.out.address(t, "console")+"/api/views/pods?namespace=default&name=app")
	require.Contains(t, text, `"name":"app-0"`, "and its console shows them")
	_, text = get(t, "http://"+two.out.address(t, "console")+"/api/views/application?namespace=default&name=app")
	require.Contains(t, text, `"image":"`, "with their images")
	decided(two, acmv1.Verdict_VERDICT_APPROVE, "")
	require.NoError(t, one.stop())
	require.Contains(t, one.out.String(), `"verdict":"deny"`, "the decision log is written to its end")
	decided(two, acmv1.Verdict_VERDICT_APPROVE, "")
	code, text = acm(inspect...)
	require.Zero(t, code, text)
	require.Contains(t, text, "warning: replica "+first+" is left out")
	leases, err := client.CoordinationV1().Leases("").List(t.Context(), metav1.ListOptions{FieldSelector: "metadata.namespace!=kube-system"})
	require.NoError(t, err)
	require.Empty(t, leases.Items)
}

// runningPod makes the pod app-0, which its node says is ready.
func runningPod(t *testing.T, client kubernetes.Interface) {
	t.Helper()
	pods := client.CoreV1().Pods("default")
	p, err := pods.Create(t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "app-0", Labels: map[string]string{
			"assent.dev/application": "app", "assent.dev/set": "app", "assent.dev/index": "0", "assent.dev/incarnation": "0"}},
		Spec: corev1.PodSpec{NodeName: "n-0", Containers: []corev1.Container{{Name: "app", Image: "app"}}},
	}, metav1.CreateOptions{})
	require.NoError(t, err)
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now()}}
	_, err = pods.UpdateStatus(t.Context(), p, metav1.UpdateOptions{})
	require.NoError(t, err)
}

func TestServeTellsWhatItLacks(t *testing.T) {
	code, out := acm("serve")
	require.Equal(t, 1, code)
	require.Contains(t, out, `required flag(s) "bundles" not set`)
	code, out = acm("serve", "--bundles", t.TempDir(), "--namespace", "still-accepted", "--kubeconfig", "/nowhere")
	require.Equal(t, 1, code)
	require.Contains(t, out, "finding the Kubernetes API")
	code, out = acm("serve", "--bundles", t.TempDir(), "--decision-log", "/nowhere/log")
	require.Equal(t, 1, code)
	require.Contains(t, out, "opening the decision log")
	code, out = acm("serve", "--bundles", t.TempDir(), "--verification-key", "/nowhere/key")
	require.Equal(t, 1, code)
	require.Contains(t, out, "reading the verification key: open /nowhere/key")
}

func TestServeRefusesAMaskThatHidesNothing(t *testing.T) {
	for mask, want := range map[string]string{
		"data.facts.raw.http": `--decision-log-mask: "data.facts.raw.http" would leave nothing out`,
		"password":            "for example /raw/http or /pods/*/node",
	} {
		code, out := acm("serve", "--bundles", t.TempDir(), "--decision-log", "-", "--decision-log-mask", "/pods,"+mask)
		require.Equal(t, 1, code)
		require.Contains(t, out, want)
	}
}

func TestServeRefusesValuesWithWhichItCouldNotWork(t *testing.T) {
	for args, want := range map[string]string{
		"--expires-after -5s":            "--expires-after is -5s, want at least 1s",
		"--expires-after 0s":             "--expires-after is 0s, want at least 1s",
		"--expires-after 24h":            "--expires-after is 24h0m0s, want at most 10m0s: for so long nothing may be approved after a restart",
		"--decision-log-mask /raw/http":  "a log that is not written; add --decision-log FILE",
		"--console :8082":                `--console: ":8082" is no loopback address`,
		"--evaluation-budget -1s":        "--evaluation-budget is -1s, want at least 1ms",
		"--bundle-max-age -1h":           "--bundle-max-age is -1h0m0s, want at least 0s: 0 is for ever",
		"--secrets /nowhere":             "--secrets wants a directory: stat /nowhere",
		"--secrets " + write(t, "s", ""): "which is a file; want the directory",
	} {
		code, out := acm(append([]string{"serve", "--bundles", t.TempDir()}, strings.Fields(args)...)...)
		require.Equal(t, 1, code, args)
		require.Contains(t, out, want)
	}
}

func TestServeWithoutAClusterNamesTheFlagForOne(t *testing.T) {
	t.Setenv("KUBECONFIG", "/nowhere")
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	code, out := acm("serve", "--bundles", t.TempDir())
	require.Equal(t, 1, code)
	require.Contains(t, out, "name one with --kubeconfig FILE or $KUBECONFIG")
	require.NotContains(t, out, "KUBERNETES_MASTER")
}

func TestAnAddressInUseIsNamedWithItsFlagBeforeAnythingRuns(t *testing.T) {
	kubeconfig := unreachable(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	for _, flag := range []string{"listen", "metrics", "health", "pprof", "console"} {
		args := []string{"serve", "--bundles", t.TempDir(), "--kubeconfig", kubeconfig, "--listen", "127.0.0.1:0", "--metrics", "", "--health", ""}
		code, out := acm(append(args, "--"+flag, taken.Addr().String())...)
		require.Equal(t, 1, code)
		require.Contains(t, out, "acm: --"+flag+": listen tcp "+taken.Addr().String()+": bind: address already in use; give it another port")
	}
}

// unreachable is the kubeconfig of a cluster that never answers.
func unreachable(t *testing.T) string {
	t.Helper()
	return write(t, "kubeconfig", `{apiVersion: v1, kind: Config, current-context: x, contexts: [{name: x, context: {cluster: x}}],
  clusters: [{name: x, cluster: {server: "http://`+unused(t)+`"}}]}`)
}

// unused is an address that belongs to this test, and at which nobody listens.
func unused(t *testing.T) string {
	t.Helper()
	address, err := child.FreeAddress()
	require.NoError(t, err)
	return address
}

// secured are the folders of certificates of an ACM at 127.0.0.1 and of a client.
func secured(t *testing.T, client string) (acm, own transport.Files) {
	t.Helper()
	authority := certs.New(t, "a")
	files := func(name string) transport.Files {
		dir := t.TempDir()
		authority.Issue(dir, name)
		return transport.Files{Certificate: filepath.Join(dir, certs.Certificate), Key: filepath.Join(dir, certs.Key), CA: filepath.Join(dir, certs.CA)}
	}
	return files("127.0.0.1"), files(client)
}

func TestServeAnswersOnlyClientsWithACertificate(t *testing.T) {
	ours, theirs := secured(t, "operator")
	kubeconfig := unreachable(t)
	clients := write(t, "clients.yaml", `clients: {operator: {clusters: [prod], namespaces: [shop]}}`)
	out := &log{}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		env := Env{Stdout: out, Stderr: out, NewID: func() string { return "id" }}
		ended <- serve(ctx, serveOptions{bundles: t.TempDir(), listen: anyPort, tls: ours, clients: clients, kubeconfig: kubeconfig},
			env, logr.FromSlogHandler(slog.NewJSONHandler(out, nil)))
	}()
	listen := out.address(t, "grpc")
	health := func(files transport.Files) (*healthpb.HealthCheckResponse, error) {
		shown, err := clientCredentials(files)
		require.NoError(t, err)
		conn, err := grpc.NewClient(listen, grpc.WithTransportCredentials(shown))
		require.NoError(t, err)
		defer conn.Close()
		return healthpb.NewHealthClient(conn).Check(ctx, &healthpb.HealthCheckRequest{})
	}
	wait.For(t, "an answer to the health check", func() bool {
		h, err := health(theirs)
		return err == nil && h.GetStatus() == healthpb.HealthCheckResponse_NOT_SERVING
	})
	_, err := health(transport.Files{})
	require.Equal(t, codes.Unavailable, status.Code(err))
	require.NotContains(t, out.String(), "not encrypted")
	cancel()
	require.NoError(t, <-ended)
}

func TestServeSaysHowOpenItIs(t *testing.T) {
	ours, _ := secured(t, "operator")
	for name, c := range map[string]struct {
		files         transport.Files
		clients, want string
	}{
		"plain":          {want: "gRPC is not encrypted and whoever reaches it may ask"},
		"every client":   {files: ours, want: "every client with a certificate of the CA may ask about everything"},
		"whom to know":   {clients: "clients.yaml", want: "--clients tells clients apart by their certificates: add --tls-cert"},
		"no such client": {files: ours, clients: "/nowhere", want: "reading the clients: stat /nowhere"},
		"no certificate": {files: transport.Files{Certificate: "/nowhere", Key: ours.Key, CA: ours.CA}, want: "reading certificate /nowhere"},
	} {
		t.Run(name, func(t *testing.T) {
			out := &log{}
			_, _, err := guard(c.files, c.clients, logr.FromSlogHandler(slog.NewJSONHandler(out, nil)))
			require.Contains(t, fmt.Sprint(out.String(), err), c.want)
		})
	}
	code, out := acm("serve", "--bundles", "x", "--tls-cert", "x")
	require.Equal(t, 1, code)
	require.Contains(t, out, "missing [tls-ca tls-key]")
}
