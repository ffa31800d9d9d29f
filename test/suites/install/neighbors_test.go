//go:build integration && neighbors

package install_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/test/harness/child"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wait"
)

// Other people's controllers that evict pods, each under an account of its own, on nodes that kwok plays: make test-integration SUITE=neighbors.
func TestNeighbors(t *testing.T) {
	cp := ownCluster(t, planeOptions())
	c, address := installed(t, cp, "crd", "guards", "default"), freeAddress(t)
	operator := startOperator(t, cp, "default", address)
	acm := serveGate(t, cp, address)
	t.Run("descheduler", func(t *testing.T) { tell(t, cp, c, withBothKinds(deschedulerScenarios(t))) })
	t.Run("cluster-autoscaler", func(t *testing.T) { tell(t, cp, c, withBothKinds(autoscalerScenarios(t))) })
	t.Run("karpenter", func(t *testing.T) { withKarpenter(newTenant(t, cp, c)) })
	requireNothingForbidden(t, acm, operator)
}

// members is a tenant with the set db of either kind: three pods that share no node, each with a volume that any node can mount.
type members struct {
	*tenant
	kind string
}

func withBothKinds(scenarios map[string]func(members)) map[string]func(*tenant) {
	stories := map[string]func(*tenant){}
	for name, scenario := range scenarios {
		for _, kind := range []string{"StatefulSet", "LiStatefulSet"} {
			stories[name+"/"+kind] = func(u *tenant) { scenario(members{u, kind}) }
		}
	}
	return stories
}

// start creates the set under the policy gate, and returns its pods when all are ready.
// From then on the test fails if two members are down at once.
func (m members) start() map[string]*corev1.Pod {
	m.Helper()
	m.create("gate")
	m.watchQuorum()
	return m.pods()
}

func (m members) create(policy string) {
	m.Helper()
	for i := range 3 {
		m.apply(fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: TENANT-%d},
  spec: {accessModes: [ReadWriteOnce], storageClassName: TENANT, capacity: {storage: 1Gi}, nfs: {server: nowhere.invalid, path: /}}}`, i))
	}
	if m.kind == "StatefulSet" {
		m.applySet(policy, 3)
	} else {
		m.applySet("open", 3)
		m.awaits(allReady, "set db 3 Stable") // the gate would hold the creation of its pods too
		m.kubectl("patch lss db --type=merge -p", `{"spec":{"policy":"`+policy+`"}}`)
		m.prints("get lss db -o jsonpath=seen={.status.observedGeneration}", "seen=2")
	}
	m.awaits(allReady, "set db 3 Stable")
	m.prints("get pdb db-eviction-guard -o jsonpath=allowed={.status.disruptionsAllowed}", "allowed=1")
}

// applySet applies the set db, whose pods each have a volume of the tenant's class.
func (m members) applySet(policy string, replicas int) {
	m.Helper()
	const volume = "spec: {accessModes: [ReadWriteOnce], storageClassName: TENANT, resources: {requests: {storage: 1Gi}}}"
	manifest := strings.Replace(workload(m.kind, "db", "volumeClaimTemplates: [{metadata: {name: data}, "+volume+"}]"),
		"{name: db}", "{name: db, labels: {assent.dev/policy: "+policy+"}}", 1)
	if m.kind == "LiStatefulSet" {
		manifest = strings.NewReplacer("apps/v1", "assent.dev/v1alpha1", "selector: {matchLabels: {app: db}}", "policy: "+policy).
			Replace(workload(m.kind, "db", "volumeClaimTemplates: [{name: data, "+volume+"}]"))
	}
	m.apply(strings.Replace(manifest, "replicas: 3", fmt.Sprint("replicas: ", replicas), 1))
}

const allReady = `(?m)(^pod db-\d v1 ready\n){3}3 pods`

// watchQuorum sees every change of a pod in its order, so no moment escapes it.
func (m members) watchQuorum() {
	core, err := typedcorev1.NewForConfig(m.cp.Config())
	require.NoError(m, err)
	pods := core.Pods(m.ns)
	first, err := pods.List(m.Context(), metav1.ListOptions{})
	require.NoError(m, err)
	changes, err := watchtools.NewRetryWatcherWithContext(m.Context(), first.ResourceVersion, &cache.ListWatch{
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) { return pods.Watch(ctx, o) },
	})
	require.NoError(m, err)
	var watching sync.WaitGroup
	m.Cleanup(watching.Wait)
	watching.Go(func() {
		down := map[string]bool{}
		for change := range changes.ResultChan() {
			pod, is := change.Object.(*corev1.Pod)
			if !is {
				m.Errorf("watching the pods: %v", change.Object)
				continue
			}
			delete(down, pod.Name)
			if change.Type == watch.Deleted || pod.DeletionTimestamp != nil || !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
				return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
			}) {
				down[pod.Name] = true
			}
			if len(down) > 1 {
				m.Errorf("down at once: %v", down)
			}
		}
	})
}

var deferred = regexp.MustCompile(`disruption (db-\d) Waiting gate.closed`)

// awaitsDeferred waits until the policy defers the disruption of exactly one pod, and returns its name.
// All pods and their nodes must still be there.
func (m members) awaitsDeferred(before map[string]*corev1.Pod) string {
	m.Helper()
	state := wait.Value(m.T, "one deferred disruption", m.state, func(s string) bool { return len(deferred.FindAllString(s, -1)) == 1 })
	m.requireUntouched(before)
	return deferred.FindStringSubmatch(state)[1]
}

// requireUntouched fails if one of the pods was replaced, or its node is gone.
func (m members) requireUntouched(before map[string]*corev1.Pod) {
	m.Helper()
	m.requireReplaced(before)
	for _, pod := range before {
		require.Contains(m, m.nodes(), pod.Spec.NodeName)
	}
}

// approve opens the gate for the pods that there are now.
func (m members) approve() { m.kubectl("label --overwrite pod --all go=disruption") }

// awaitsMoved waits until the set is whole again, and exactly the named pods have restarted, once each and on another node.
func (m members) awaitsMoved(before map[string]*corev1.Pod, names ...string) {
	m.Helper()
	patterns := []string{allReady, "set db 3 Stable"}
	for _, name := range names {
		patterns = append(patterns, "disruption "+name+" Succeeded")
	}
	m.awaits(patterns...)
	m.requireReplaced(before, names...)
	for _, name := range names {
		require.NotEqual(m, before[name].Spec.NodeName, m.pods()[name].Spec.NodeName, name)
	}
	require.NotRegexp(m, deferred, m.state(), "a successor was evicted")
}

// awaitsRemoved waits until the nodes of the named pods are gone.
func (m members) awaitsRemoved(before map[string]*corev1.Pod, names ...string) {
	m.Helper()
	wait.Value(m.T, "the emptied nodes to go", m.nodes, func(nodes []string) bool {
		return !slices.ContainsFunc(names, func(pod string) bool { return slices.Contains(nodes, before[pod].Spec.NodeName) })
	})
}

// restarted are the pods of before that are gone or replaced.
func (m members) restarted(before map[string]*corev1.Pod) (names []string) {
	now := m.pods()
	for name, was := range before {
		if is := now[name]; is == nil || is.UID != was.UID {
			names = append(names, name)
		}
	}
	return names
}

func (u *tenant) nodes() (names []string) {
	list := &corev1.NodeList{}
	require.NoError(u, u.c.List(u.Context(), list, client.MatchingLabels{"tenant": u.ns}))
	for i := range list.Items {
		names = append(names, list.Items[i].Name)
	}
	return names
}

// drainsAFullCluster needs an autoscaler that adds a node for the Pending pod.
func (m members) drainsAFullCluster(before map[string]*corev1.Pod) {
	wait.Value(m.T, "a full cluster", m.nodes, func(nodes []string) bool { return len(nodes) == 3 })
	drained := m.drains(before["db-1"].Spec.NodeName)
	m.awaitsDeferred(before)
	m.approve()
	drained()
	m.awaitsMoved(before, "db-1")
}

func neighbor(t *testing.T, name string) string {
	t.Helper()
	path, err := controlplane.Neighbor(t.Context(), t.Output(), name)
	require.NoError(t, err)
	return path
}

// account creates a service account that may do everything, and returns its kubeconfig. The webhook tells clients apart by their user.
func (u *tenant) account(name string) string {
	u.Helper()
	u.kubectl("create serviceaccount " + name)
	u.kubectl(fmt.Sprintf("create clusterrolebinding %[1]s-%[2]s --clusterrole=cluster-admin --serviceaccount=%[1]s:%[2]s", u.ns, name))
	u.prints("auth can-i delete nodes --as=system:serviceaccount:"+u.ns+":"+name, "yes")
	kubeconfig, err := u.cp.KubeconfigFor(u.Context(), u.ns, name)
	require.NoError(u, err)
	return kubeconfig
}

// runs starts a neighbor, which ends with the test.
func (u *tenant) runs(name string, cmd *exec.Cmd, env ...string) {
	u.Helper()
	p := &program{name: name, cmd: cmd}
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), &p.log, &p.log
	running, err := child.Start(cmd)
	require.NoError(u, err)
	u.Cleanup(func() { p.stop(u.T, running) })
}
