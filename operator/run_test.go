//go:build integration

package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

const (
	// runAsOperator makes this test's own binary the operator.
	runAsOperator = "ASSENT_TEST_RUN_AS_OPERATOR"
	namespace     = "assent-system"
	account       = "assent-operator"
)

func TestMain(m *testing.M) {
	if os.Getenv(runAsOperator) != "" {
		main()
		os.Exit(0)
	}
	controlplane.Main(m)
}

// replica is the operator as a process, with the rights of its service account and nobody to ask.
type replica struct {
	health, metrics, webhooks string
	cmd                       *exec.Cmd
	log                       child.Buffer
	running                   *child.Running
}

// cluster is an API server with accounts and roles as config/ grants them.
func cluster(t *testing.T) (*controlplane.ControlPlane, client.Client) {
	t.Helper()
	cp, c := live.Cluster(t)
	dir, err := live.Config("overlays/out-of-cluster")
	require.NoError(t, err)
	require.NoError(t, install.Apply(t.Context(), cp.Config(), dir))
	return cp, c
}

func start(t *testing.T, cp *controlplane.ControlPlane) *replica {
	t.Helper()
	kubeconfig, err := cp.KubeconfigFor(t.Context(), namespace, account)
	require.NoError(t, err)
	r := &replica{health: freeAddress(t), metrics: freeAddress(t), webhooks: freeAddress(t)}
	r.cmd = exec.Command(os.Args[0], "--kubeconfig", kubeconfig, "--acm", "default=127.0.0.1:1", "--leader-elect",
		"--metrics-bind-address", r.metrics, "--health-probe-bind-address", r.health,
		"--webhook-bind-address", r.webhooks, "--webhook-host=127.0.0.1")
	r.cmd.Env = append(os.Environ(), runAsOperator+"=1")
	r.cmd.Stdout, r.cmd.Stderr = &r.log, &r.log
	r.running, err = child.Start(r.cmd)
	require.NoError(t, err)
	t.Cleanup(func() {
		ended := r.stop(t)
		if strings.Contains(r.log.String(), "WARNING: DATA RACE") { // another process's race does not fail this one
			t.Error("the replica has a data race")
		}
		if t.Failed() {
			t.Logf("the replica ended with %v; its log:\n%s", ended, r.log.String())
		}
	})
	return r
}

// stop ends the replica as a kubelet does and returns how it ended.
func (r *replica) stop(t *testing.T) error {
	t.Helper()
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		t.Errorf("stopping the operator: %v", err)
	}
	return r.wait(t)
}

func (r *replica) wait(t *testing.T) error {
	t.Helper()
	defer r.cmd.Process.Kill() //nolint:errcheck // it has ended, unless the wait fails
	wait.Receive(t, "the operator to end", r.running.Exited)
	return r.running.Ended()
}

func (r *replica) leads(want bool) func() bool {
	line := "\nassent_operator_leading 0\n"
	if want {
		line = "\nassent_operator_leading 1\n"
	}
	return func() bool { return strings.Contains(page("http://"+r.metrics+"/metrics"), line) }
}

func (r *replica) ready() bool { return page("http://"+r.health+"/readyz") != "" }

// page is what a page says; nothing when it does not answer with 200.
func page(url string) string {
	response, err := http.Get(url)
	if err != nil {
		return ""
	}
	text, err := io.ReadAll(response.Body)
	if errors.Join(err, response.Body.Close()) != nil || response.StatusCode != http.StatusOK {
		return ""
	}
	return string(text)
}

func freeAddress(t *testing.T) string {
	t.Helper()
	address, err := child.FreeAddress()
	require.NoError(t, err)
	return address
}

func TestTwoReplicasOneActsAndTheOtherTakesOverInAHigherTerm(t *testing.T) {
	cp, c := cluster(t)
	require.NoError(t, c.DeleteAllOf(t.Context(), &coordinationv1.Lease{}, client.InNamespace(namespace)), "other tests have had terms")
	ns := live.Namespace(t, c)
	first := start(t, cp)
	wait.For(t, "the first replica to lead", first.leads(true))
	wait.For(t, "the first replica to be ready", first.ready)
	second := start(t, cp)
	wait.For(t, "warm caches in the replica that stands by", second.ready)
	wait.For(t, "the second replica to stand by", second.leads(false))

	require.NoError(t, c.Create(t.Context(), wrap.LiStatefulSet(ns, "db").Replicas(2).Obj()))
	op := &v1alpha1.Operation{}
	key := client.ObjectKey{Namespace: ns, Name: "db-0-out-1"}
	wait.For(t, "an Operation that waits for the ACM", func() bool {
		return c.Get(t.Context(), key, op) == nil && op.Status.Reason == "acm.unavailable"
	})
	pods := &corev1.PodList{}
	require.NoError(t, c.List(t.Context(), pods, client.InNamespace(ns)))
	require.Empty(t, pods.Items, "nobody approved anything")
	waits := `assent_operator_set_waiting_since_timestamp_seconds{namespace="` + ns + `",reason="acm.unavailable",set="db"}`
	wait.For(t, "the metric of the wait", func() bool { return strings.Contains(page("http://"+first.metrics+"/metrics"), waits) })
	standby := page("http://" + second.metrics + "/metrics")
	require.Contains(t, standby, "assent_operator_build_info{")
	require.NotContains(t, standby, "assent_operator_set_", "each set is counted once")

	require.NoError(t, first.stop(t), "an ordered end is no error")
	wait.For(t, "the second replica to take the Lease", second.leads(true))
	require.Contains(t, first.log.String(), `"term":1`)
	wait.For(t, "the second term in the log", func() bool { return strings.Contains(second.log.String(), `"term":2`) })
	require.Contains(t, first.log.String(), `"exclusiveFor":"0s"`)
	require.Regexp(t, `"exclusiveFor":"[1-9]`, second.log.String(), "the first has handed over")
	three := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"replicas":3}}`))
	require.NoError(t, c.Patch(t.Context(), wrap.LiStatefulSet(ns, "db").Obj(), three))
	wait.For(t, "the second replica to act", func() bool {
		return c.Get(t.Context(), client.ObjectKey{Namespace: ns, Name: "db-0-out-2"}, op) == nil
	})

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1." + ns, Annotations: map[string]string{v1alpha1.AnnotationMaintenance: "temporary"}}}
	node.Spec.Unschedulable = true
	require.NoError(t, c.Create(t.Context(), node))
	t.Cleanup(func() { require.NoError(t, c.Delete(context.Background(), node)) })
	wait.For(t, "the answer on the marked node", func() bool {
		require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(node), node))
		return strings.Contains(node.Annotations[v1alpha1.AnnotationMaintenanceStatus], `"state":"Clear"`)
	})

	for _, r := range []*replica{first, second} {
		require.NotContains(t, strings.ToLower(r.log.String()), "forbidden")
	}
}

func TestBothReplicasAnswerTheAPIServerAndNobodyIsMissed(t *testing.T) {
	cp, c := cluster(t)
	ns := live.Namespace(t, c)
	first, second := start(t, cp), start(t, cp)
	wait.For(t, "the first replica to be ready", first.ready)
	wait.For(t, "the second replica to be ready", second.ready)

	const name = "assent-operator-webhook"
	secret := &corev1.Secret{}
	require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: name}, secret))
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(secret.Data["ca.crt"]))
	for _, r := range []*replica{first, second} {
		connection, err := tls.Dial("tcp", r.webhooks, &tls.Config{RootCAs: roots, ServerName: name + "." + namespace + ".svc"})
		require.NoError(t, err, "as the API server calls a Service")
		require.NoError(t, connection.Close())
	}

	dir, err := live.Config("overlays/out-of-cluster")
	require.NoError(t, err)
	bad := wrap.LiStatefulSet(ns, "db").Edit(func(s *v1alpha1.LiStatefulSetSpec) { s.ACM = "nobody" }).Obj()
	for _, r := range []*replica{first, second} {
		require.NoError(t, install.Apply(t.Context(), cp.Config(), dir, install.WebhooksAt(r.webhooks)))
		wait.For(t, "a refusal by the webhook, whoever leads", func() bool { return c.Create(t.Context(), bad.DeepCopy(), client.DryRunAll) != nil })
		require.EqualError(t, c.Create(t.Context(), bad.DeepCopy(), client.DryRunAll), `admission webhook "sets.assent.dev" denied the request: `+
			`spec.acm: the operator knows no "nobody"; write one of default, or add it to the operator's --acm flags`)
	}
	// Both, since the API server may still ask the first.
	require.NoError(t, errors.Join(first.stop(t), second.stop(t)))
	require.NoError(t, c.Create(t.Context(), bad), "an operator that is away holds nothing up")
}

func TestALeaderThatLosesItsLeaseEndsAtOnce(t *testing.T) {
	cp, c := cluster(t)
	r := start(t, cp)
	wait.For(t, "the replica to lead", r.leads(true))
	lease := &coordinationv1.Lease{}
	wait.For(t, "a write of the Lease between two renewals", func() bool {
		require.NoError(t, c.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: leaseName}, lease))
		other, now, seconds := "somebody-else", metav1.NowMicro(), int32(3600)
		lease.Spec.HolderIdentity, lease.Spec.RenewTime, lease.Spec.LeaseDurationSeconds = &other, &now, &seconds
		return c.Update(t.Context(), lease) == nil
	})
	t.Cleanup(func() { require.NoError(t, c.Delete(context.Background(), lease)) })
	require.Error(t, r.wait(t), "nothing of a lost term may go on")
	require.Contains(t, r.log.String(), "leader election lost")
	require.NoError(t, c.Get(t.Context(), client.ObjectKeyFromObject(lease), lease))
	require.Equal(t, "somebody-else", *lease.Spec.HolderIdentity)
}

func TestTheCacheHoldsOnlyOurPodsAndOnlyTheNamespaceAskedFor(t *testing.T) {
	cp, c := cluster(t)
	config, err := cp.ServiceAccountConfig(t.Context(), namespace, account)
	require.NoError(t, err)
	ours, others := live.Namespace(t, c), live.Namespace(t, c)
	for _, p := range []struct{ namespace, name, set string }{
		{ours, "db-0", "db"}, {ours, "web", ""}, {others, "db-0", "db"},
	} {
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: p.name},
			Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "app:1"}}},
		}
		if p.set != "" {
			pod.Labels = map[string]string{v1alpha1.LabelSet: p.set}
		}
		// There is no controller that makes the account that admission looks for.
		sa := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: p.namespace, Name: "default"}}
		require.NoError(t, client.IgnoreAlreadyExists(c.Create(t.Context(), sa)))
		require.NoError(t, c.Create(t.Context(), pod))
	}

	for wanted, o := range map[int]*options{2: {}, 1: {namespaces: []string{ours}}} {
		o.metricsAddress, o.healthAddress = "0", "0"
		r, err := discoverAccess(t.Context(), logr.Discard(), config, o)
		require.NoError(t, err)
		mgr, err := newManager(config, o, nil, r)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- mgr.Start(ctx) }()
		wait.For(t, "the caches", func() bool { return cachesReady(mgr.GetCache())(request(t)) == nil })
		pods := &corev1.PodList{}
		require.NoError(t, mgr.GetCache().List(ctx, pods))
		var names []string
		for _, p := range pods.Items {
			if p.Namespace == ours || p.Namespace == others {
				names = append(names, p.Name)
			}
		}
		require.Len(t, names, wanted)
		require.NotContains(t, names, "web")
		cancel()
		require.NoError(t, <-ended)
	}
}

func request(t *testing.T) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "/readyz", nil)
	require.NoError(t, err)
	return r
}
