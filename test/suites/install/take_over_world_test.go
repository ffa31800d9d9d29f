//go:build integration

package install_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap/live"
)

// mover is a person with the plugin and the Role of the manual, in a namespace with a set db of two pods.
type mover struct {
	*testing.T
	admin         client.Client
	ns, dir, path string
	// With fragile, the connection breaks after a write has landed and before its answer.
	fragile, broken atomic.Bool
	writes          atomic.Int32
}

func takeOverManual(t *testing.T, language string) (blocks []string) {
	text, err := os.ReadFile(filepath.Join(repository, "docs/listatefulset/take-over.md"))
	require.NoError(t, err)
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(text), -1) {
		blocks = append(blocks, match[1])
	}
	return blocks
}

func newMover(t *testing.T, cp *controlplane.ControlPlane, admin client.Client, path string) *mover {
	m := &mover{T: t, admin: admin, ns: live.Namespace(t, admin), dir: t.TempDir(), path: path}
	m.create(&rbacv1.Role{}, takeOverManual(t, "yaml")[0])
	m.create(&rbacv1.RoleBinding{}, `{metadata: {name: mover}, roleRef: {kind: Role, name: assent-take-over}, subjects: [{kind: User, name: mover}]}`)
	m.addVolume(0)
	m.addVolume(1)
	config := cp.Config()
	config.Impersonate.UserName = "mover"
	host, err := url.Parse(config.Host)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(host)
	proxy.Transport, err = rest.TransportFor(config)
	require.NoError(t, err)
	server := httptest.NewServer(m.connection(proxy))
	t.Cleanup(server.Close)
	write(t, m.dir, "kubeconfig", fmt.Sprintf("current-context: c\nclusters: [{name: c, cluster: {server: %q}}]\n"+
		"contexts: [{name: c, context: {cluster: c, namespace: %s}}]\n", server.URL, m.ns))
	wait.For(m, "a service account", func() bool { return m.get("default", &corev1.ServiceAccount{}) })
	return m
}

// addVolume creates the PV for the pod of that index.
func (m *mover) addVolume(index int) {
	m.create(&corev1.PersistentVolume{}, fmt.Sprintf(`{metadata: {name: %s-%d}, spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi},
  hostPath: {path: /nowhere}, storageClassName: moved, claimRef: {namespace: %[1]s, name: data-db-%[2]d}}}`, m.ns, index))
}

func (m *mover) connection(apiServer http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		writes := r.Method != http.MethodGet && !r.URL.Query().Has("dryRun") && !strings.HasSuffix(r.URL.Path, "reviews")
		if writes {
			m.writes.Add(1)
		}
		if writes && m.fragile.Load() && !m.broken.Swap(true) {
			apiServer.ServeHTTP(httptest.NewRecorder(), r)
		}
		if m.broken.Load() {
			http.Error(w, "the connection broke", http.StatusBadGateway)
			return
		}
		apiServer.ServeHTTP(w, r)
	}
}

// try runs shell commands.
func (m *mover) try(script string) (stdout, stderr string, err error) {
	m.broken.Store(false)
	var said bytes.Buffer
	cmd := exec.CommandContext(m.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Stderr = m.dir, &said
	cmd.Env = []string{"PATH=" + m.path, "HOME=" + m.dir, "KUBECONFIG=" + filepath.Join(m.dir, "kubeconfig")}
	out, err := cmd.Output()
	return string(out), said.String(), err
}

func (m *mover) run(script string) string {
	m.Helper()
	out, said, err := m.try(script)
	require.NoError(m, err, said)
	return out
}

// oneWrite runs the plugin until its first write, and says whether it came to its end without one.
func (m *mover) oneWrite(args string) (done bool) {
	m.Helper()
	m.fragile.Store(true)
	defer m.fragile.Store(false)
	out, said, err := m.try("kubectl-assent " + args)
	require.Equal(m, m.broken.Load(), err != nil, said)
	if err != nil {
		require.Contains(m, said, "run the command again")
		require.Empty(m, out, "YAML that is applied half way would restart pods")
	}
	write(m.T, m.dir, "db.yaml", out)
	return err == nil
}

// crashing moves with a crash at every write. No eviction may pass while no policy answers it.
func (m *mover) crashing(args string) {
	m.Helper()
	before, runs := m.uids(), 0
	for ; !m.oneWrite(args); runs++ {
		require.Equal(m, before, m.uids(), "after write %d", runs)
		require.Less(m, runs, 100)
		eviction := &policyv1.Eviction{DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}
		if !m.isGuarded() {
			require.Error(m, m.admin.SubResource("eviction").Create(m.Context(), m.pod("db-0"), eviction), "after write %d", runs)
		}
	}
	require.Greater(m, runs, 10)
}

// isGuarded reports whether the pods have an owner whose policy answers their evictions.
func (m *mover) isGuarded() bool {
	if s := m.statefulSet(); s.UID != "" {
		isHandedOver := s.Spec.UpdateStrategy.Type != appsv1.OnDeleteStatefulSetStrategyType
		return s.DeletionTimestamp == nil && s.Labels[v1alpha1.LabelPolicy] != "" && isHandedOver
	}
	s := m.set()
	return s.UID != "" && s.DeletionTimestamp == nil && !s.StandsIn()
}

func (m *mover) create(o client.Object, text string) {
	m.Helper()
	require.NoError(m, yaml.UnmarshalStrict([]byte(text), o))
	o.SetNamespace(m.ns)
	require.NoError(m, m.admin.Create(m.Context(), o))
}

func (m *mover) get(name string, o client.Object) bool {
	err := m.admin.Get(m.Context(), client.ObjectKey{Namespace: m.ns, Name: name}, o)
	require.NoError(m, client.IgnoreNotFound(err))
	return err == nil
}

func (m *mover) set() *v1alpha1.LiStatefulSet {
	s := &v1alpha1.LiStatefulSet{}
	m.get("db", s)
	return s
}

func (m *mover) statefulSet() *appsv1.StatefulSet {
	s := &appsv1.StatefulSet{}
	m.get("db", s)
	return s
}

func (m *mover) pod(name string) *corev1.Pod {
	p := &corev1.Pod{}
	m.get(name, p)
	return p
}

// stable waits for the set, or for the guard's stand-in.
func (m *mover) stable() {
	m.Helper()
	wait.For(m, "the set is stable", func() bool {
		s, operations := m.set(), &v1alpha1.OperationList{}
		require.NoError(m, m.admin.List(m.Context(), operations, client.InNamespace(m.ns)))
		for _, o := range operations.Items {
			if !o.Ended() {
				return false
			}
		}
		return s.Status.ObservedGeneration == s.Generation && s.Status.Summary.State == "Stable" && s.Status.UpdatedReplicas == 2
	})
}

// uids are those of the pods and claims that are not being deleted.
func (m *mover) uids() map[string]types.UID {
	uids := map[string]types.UID{}
	for name, o := range map[string]client.Object{
		"db-0": &corev1.Pod{}, "db-1": &corev1.Pod{}, "data-db-0": &corev1.PersistentVolumeClaim{}, "data-db-1": &corev1.PersistentVolumeClaim{},
	} {
		if m.get(name, o) && o.GetDeletionTimestamp() == nil {
			uids[name] = o.GetUID()
		}
	}
	return uids
}

func (m *mover) requireController(kind string) {
	m.Helper()
	for _, name := range []string{"db-0", "db-1"} {
		owner := metav1.GetControllerOf(m.pod(name))
		require.NotNil(m, owner, name)
		require.Equal(m, kind, owner.Kind, name)
	}
	require.False(m, m.get("db-assent-move", &corev1.ConfigMap{}))
	require.False(m, m.get("db-assent-move", &policyv1.PodDisruptionBudget{}))
}

func (m *mover) claimsGoWith(owner client.Object) {
	m.Helper()
	wait.For(m, "the claims have that one owner", func() bool {
		c := &corev1.PersistentVolumeClaim{}
		return m.get("data-db-1", c) && len(c.OwnerReferences) == 1 && c.OwnerReferences[0].UID == owner.GetUID()
	})
}

// rolls edits the image in the printed YAML, applies it and waits for the new pods.
func (m *mover) rolls(from, to, flags string) {
	m.Helper()
	before := m.uids()
	m.run(fmt.Sprintf("sed 's/image: %s/image: %s/' db.yaml | kubectl apply %s -f -", from, to, flags))
	for _, name := range []string{"db-0", "db-1"} {
		wait.For(m, name+" runs "+to, func() bool { c := m.pod(name).Spec.Containers; return len(c) > 0 && c[0].Image == to })
		require.Equal(m, before["data-"+name], m.uids()["data-"+name])
	}
	m.stable()
}
