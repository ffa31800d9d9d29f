//go:build integration

package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/protobuf/types/known/durationpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

// served is `acm serve` as it runs, against a real API server.
type served struct {
	acm     acmv1.ClusterManagerServiceClient
	health  healthpb.HealthClient
	web     string
	metrics string
	out     *log
	stop    func() error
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
		ended <- runServe(ctx, serveOptions{bundles: dir, listen: anyPort, health: anyPort, metrics: anyPort, console: anyPort, kubeconfig: kubeconfig,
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
	require.Contains(t, text, `assent_acm_last_evaluate_age_seconds{application="app",cluster="",namespace="default"}`)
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
