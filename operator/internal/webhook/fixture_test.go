//go:build integration

package webhook

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/webhook/certificate"
	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestMain(m *testing.M) {
	log.SetLogger(logr.Discard())
	controlplane.Main(m)
}

// served is the API server with the webhooks in this process, one for all tests.
var served struct {
	sync.Once
	err error
}

// fixture is a namespace on an API server that asks the webhooks, without anybody who acts on pods but the test.
type fixture struct {
	*testing.T
	client.Client
	cp *controlplane.ControlPlane
	ns string
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	cp, c := live.Cluster(t)
	served.Do(func() { served.err = serve(cp, c) })
	require.NoError(t, served.err)
	fx := &fixture{T: t, Client: c, cp: cp, ns: live.Namespace(t, c)}
	wait.For(t, "the API server to call the webhooks of both configurations", func() bool {
		bad := wrap.LiStatefulSet(fx.ns, "probe").Edit(func(s *v1alpha1.LiStatefulSetSpec) { s.ACM = "nobody" }).Obj()
		overridden := wrap.LiStatefulSet(fx.ns, "probe").Obj()
		overridden.Annotations = map[string]string{v1alpha1.AnnotationBreakGlass: override("quorum")}
		return c.Create(t.Context(), bad, client.DryRunAll) != nil && c.Create(t.Context(), overridden, client.DryRunAll) == nil &&
			overridden.Annotations[v1alpha1.AnnotationBreakGlassBy] != ""
	})
	return fx
}

// serve starts the webhooks as the operator does, but reads everything live. They end with the process.
func serve(cp *controlplane.ControlPlane, c client.Client) error {
	address, err := child.FreeAddress()
	if err != nil {
		return err
	}
	dir, err := live.Config("overlays/out-of-cluster")
	if err != nil {
		return err
	}
	ctx := context.Background()
	if err := install.Apply(ctx, cp.Config(), dir, install.WebhooksAt(address)); err != nil {
		return err
	}
	keeper := &certificate.Keeper{
		Live: c, Writer: c, Clock: clock.RealClock{}, Random: rand.Reader, Log: logr.Discard(),
		Namespace: "assent-system", Name: certificate.Configuration, Names: []string{"127.0.0.1"},
	}
	if err := keeper.Keep(ctx); err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	server := webhook.NewServer(webhook.Options{Host: host, Port: number, WebhookMux: mux, TLSOpts: []func(*tls.Config){
		func(c *tls.Config) { c.GetCertificate = keeper.Certificate },
	}})
	o := Options{Cached: c, Live: c, Writer: c, Clock: clock.RealClock{}, ACMs: []string{"default"}, PolicyFault: fault}
	mux.Handle("/", Gate(pausing{webhook.NewServer(webhook.Options{})}, o, Callers{Knows: keeper.Knows}))
	ended := make(chan error, 1)
	go func() { ended <- server.Start(ctx) }() // if it does not serve, the first test says so
	return nil
}

// pausing is a server that holds its answers back while a test has something in pause.
type pausing struct{ webhook.Server }

// pause is called once an eviction's answer is made. The tests of this package run one after another.
var pause atomic.Pointer[func()]

func (s pausing) Register(path string, hook http.Handler) {
	if path == PathEviction {
		a := hook.(*admission.Webhook)
		handler := a.Handler
		a.Handler = admission.HandlerFunc(func(ctx context.Context, req admission.Request) admission.Response {
			answer := handler.Handle(ctx, req)
			if meanwhile := pause.Swap(nil); meanwhile != nil {
				(*meanwhile)()
			}
			return answer
		})
	}
	s.Server.Register(path, hook)
}

// evictOvertaken evicts a pod. Between the webhook's answer and the API server's own read of the pod, meanwhile runs.
func (fx *fixture) evictOvertaken(p *corev1.Pod, o *metav1.DeleteOptions, meanwhile func()) error {
	answered, ended := make(chan struct{}), make(chan error, 1)
	held, release := context.WithCancel(fx.Context())
	defer release()
	pause.Store(ptr.To(func() { close(answered); <-held.Done() }))
	go func() { ended <- fx.evict(p, o) }()
	wait.Receive(fx.T, "the webhook's answer", answered)
	meanwhile()
	release()
	return wait.Receive(fx.T, "the API server's answer", ended)
}

// fault speaks for an ACM that has no bundle of one name.
func fault(_ context.Context, acm string, application types.NamespacedName, policy, pod string) string {
	if policy != "misspelled" {
		return ""
	}
	return fmt.Sprintf("bundle.missing: asked %s for %s of %s", acm, pod, application.Name)
}

// warned collects what the API server warns of.
type warned []string

func (w *warned) HandleWarningHeader(_ int, _, text string) { *w = append(*w, text) }

// listening is a client that hears warnings.
func (fx *fixture) listening() (client.Client, *warned) {
	config, heard := rest.CopyConfig(fx.cp.Config()), &warned{}
	config.WarningHandler = heard
	c, err := client.New(config, client.Options{Scheme: live.Scheme(fx)})
	require.NoError(fx, err)
	return c, heard
}

// node makes one, under a name of this fixture's own.
func (fx *fixture) node(short string) string {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: short + "." + fx.ns}}
	require.NoError(fx, fx.Create(fx.Context(), n))
	fx.Cleanup(func() { require.NoError(fx, fx.Delete(context.Background(), n)) })
	return n.Name
}

// pod makes one on a node, for a StatefulPod unless that is nil.
func (fx *fixture) pod(name, node string, spod *v1alpha1.StatefulPod) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: fx.ns, Name: name},
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "app:1"}}},
	}
	if spod != nil {
		p.Labels = map[string]string{v1alpha1.LabelSet: spod.Spec.Set}
		p.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(spod, v1alpha1.GroupVersion.WithKind("StatefulPod"))}
	}
	require.NoError(fx, fx.Create(fx.Context(), p))
	p.Status.Phase = corev1.PodRunning
	require.NoError(fx, fx.Status().Update(fx.Context(), p))
	return p
}

func (fx *fixture) statefulPod(name string) *v1alpha1.StatefulPod {
	s := &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{Namespace: fx.ns, Name: name},
		Spec:       v1alpha1.StatefulPodSpec{Set: "db", Application: "db", Revision: "db-1", State: v1alpha1.Running},
	}
	require.NoError(fx, fx.Create(fx.Context(), s))
	return s
}

func (fx *fixture) evict(p *corev1.Pod, o *metav1.DeleteOptions) error {
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name}, DeleteOptions: o}
	return fx.SubResource("eviction").Create(fx.Context(), p, eviction)
}

// recorded is the eviction on a StatefulPod; empty when there is none.
func (fx *fixture) recorded(name string) string {
	s := &v1alpha1.StatefulPod{}
	require.NoError(fx, fx.Get(fx.Context(), client.ObjectKey{Namespace: fx.ns, Name: name}, s))
	return s.Annotations[v1alpha1.AnnotationEvictionWish]
}
