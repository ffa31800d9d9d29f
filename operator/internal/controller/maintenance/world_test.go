//go:build integration

package maintenance

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

// world is a set in a namespace of a real API server, nodes that are plain objects, and a controller that is stepped by
// hand.
type world struct {
	*testing.T
	client.Client
	ns     string
	set    *v1alpha1.LiStatefulSet
	clock  *clocktesting.FakePassiveClock
	faults *wrap.Faults
	events *events.FakeRecorder
	c      *Controller
}

func newWorld(t *testing.T) *world {
	t.Helper()
	_, c := live.Cluster(t)
	// Whole seconds, as the API server stores them.
	w := &world{T: t, Client: c, ns: live.Namespace(t, c), clock: clocktesting.NewFakePassiveClock(time.Now().Truncate(time.Second))}
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "default"}}
	require.NoError(t, client.IgnoreAlreadyExists(c.Create(t.Context(), account)))
	w.set = wrap.LiStatefulSet(w.ns, "db").Obj()
	require.NoError(t, c.Create(t.Context(), w.set))
	w.restart(nil, Options{})
	return w
}

// restart begins a new process whose cache is the reader, or live when there is none.
func (w *world) restart(cached client.Reader, o Options) {
	if cached == nil {
		cached = w.Client
	}
	m, err := metrics.New(nil)
	require.NoError(w, err)
	w.faults = &wrap.Faults{Client: w.Client}
	w.events = events.NewFakeRecorder(1000)
	w.c = New(kube.Deps{Cached: cached, Live: w.Client, Writer: w.faults, Clock: w.clock, Events: w.events, Metrics: m}, o)
}

// freeze is a cache in which the kinds of the lists stay as they are now.
func (w *world) freeze(lists ...client.ObjectList) client.Reader {
	s, err := wrap.NewStale(w.Context(), w.Client, "", lists...)
	require.NoError(w, err)
	return s
}

// name makes a node's name this test's own, since nodes have no namespace.
func (w *world) name(node string) string { return node + "." + w.ns }

// node makes one that is Ready; it goes with the test.
func (w *world) node(short string) {
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: w.name(short)}}
	require.NoError(w, w.Create(w.Context(), n))
	w.Cleanup(func() { require.NoError(w, client.IgnoreNotFound(w.Delete(context.Background(), n))) })
	w.reports(short, corev1.ConditionTrue)
}

func (w *world) reports(short string, ready corev1.ConditionStatus) {
	n := w.getNode(short)
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready}}
	require.NoError(w, w.Status().Update(w.Context(), n))
}

func (w *world) getNode(short string) *corev1.Node {
	n := &corev1.Node{}
	require.NoError(w, w.Get(w.Context(), client.ObjectKey{Name: w.name(short)}, n))
	return n
}

func (w *world) editNode(short string, change func(*corev1.Node)) {
	n := w.getNode(short)
	if n.Annotations == nil {
		n.Annotations = map[string]string{}
	}
	change(n)
	require.NoError(w, w.Update(w.Context(), n))
}

// mark annotates and cordons the node.
func (w *world) mark(short, mode string) {
	w.editNode(short, func(n *corev1.Node) {
		n.Annotations[v1alpha1.AnnotationMaintenance] = mode
		n.Spec.Unschedulable = true
	})
}

func (w *world) unmark(short string) {
	w.editNode(short, func(n *corev1.Node) {
		delete(n.Annotations, v1alpha1.AnnotationMaintenance)
		n.Spec.Unschedulable = false
	})
}

func (w *world) block(block int32) {
	require.NoError(w, w.Create(w.Context(), &v1alpha1.PodIndex{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.ns, Name: v1alpha1.PodIndexName("db", block),
			Labels:          map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelApplication: "db", v1alpha1.LabelBlock: strconv.Itoa(int(block))},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(w.set, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))},
		},
		Spec: v1alpha1.PodIndexSpec{Set: "db", Application: "db", Block: block, SetGeneration: 1},
	}))
}

// runs makes a StatefulPod whose Pod is on a node.
func (w *world) runs(index int32, short string) {
	name := v1alpha1.PodName("db", index, 0)
	s := &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.ns, Name: name,
			Labels:          map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelBlock: strconv.Itoa(int(index / v1alpha1.BlockSize))},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(w.set, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))},
		},
		Spec: v1alpha1.StatefulPodSpec{Set: "db", Application: "db", Index: index, Revision: "r1", State: v1alpha1.Running},
	}
	require.NoError(w, w.Create(w.Context(), s))
	w.starts(index, short)
}

// starts makes the StatefulPod's Pod on a node and tells the StatefulPod's status.
func (w *world) starts(index int32, short string) {
	s := w.statefulPod(index)
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.ns, Name: s.Name, Labels: map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelIndex: strconv.Itoa(int(index))},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(s, v1alpha1.GroupVersion.WithKind("StatefulPod"))},
		},
		Spec: corev1.PodSpec{NodeName: w.name(short), Containers: []corev1.Container{{Name: "main", Image: "app:1"}}},
	}
	require.NoError(w, w.Create(w.Context(), p))
	s.Status.Node, s.Status.PodUID, s.Status.Available = w.name(short), string(p.UID), true
	require.NoError(w, w.Status().Update(w.Context(), s))
}

// stop takes the Pod as an approved disruption does.
func (w *world) stop(index int32) {
	s := w.statefulPod(index)
	s.Spec.State = v1alpha1.Stopped
	s.Spec.Grant = &v1alpha1.Grant{Operation: "db-0-dis-1", Type: v1alpha1.Disrupt, Stage: v1alpha1.StageRemove, Decision: "d1", Session: "s"}
	require.NoError(w, w.Update(w.Context(), s))
	w.kill(index)
}

func (w *world) kill(index int32) {
	p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: v1alpha1.PodName("db", index, 0)}}
	require.NoError(w, w.Delete(w.Context(), p, client.GracePeriodSeconds(0)))
}

func (w *world) statefulPod(index int32) *v1alpha1.StatefulPod {
	s := &v1alpha1.StatefulPod{}
	require.NoError(w, w.Get(w.Context(), client.ObjectKey{Namespace: w.ns, Name: v1alpha1.PodName("db", index, 0)}, s))
	return s
}

func (w *world) evict(index int32) {
	s := w.statefulPod(index)
	s.Annotations = map[string]string{v1alpha1.AnnotationEvictionWish: fmt.Sprintf(
		`{"podUID":%q,"node":%q,"user":"kim","lastSeen":%q}`, s.Status.PodUID, s.Status.Node, w.clock.Now().Format(time.RFC3339))}
	require.NoError(w, w.Update(w.Context(), s))
}

// operation stores one about a node as the later links of the chain would, with the state of its one pod.
func (w *world) operation(kind v1alpha1.OperationType, index int32, short string, state v1alpha1.InstanceState, reasons ...v1alpha1.Reason) {
	name, pod := fmt.Sprintf("db-0-%s-%d", kind.Short(), index), v1alpha1.PodName("db", index, 0)
	op := &v1alpha1.Operation{}
	if w.Get(w.Context(), client.ObjectKey{Namespace: w.ns, Name: name}, op) != nil {
		op = &v1alpha1.Operation{
			ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: name},
			Spec: v1alpha1.OperationSpec{
				Set: "db", Application: "db", PodIndex: "db-0", Type: kind, Cause: v1alpha1.CauseMaintenance, Generation: 1,
				Target: v1alpha1.Target{Node: w.name(short)}, Instances: []v1alpha1.OperationInstance{{Index: index, Pod: pod}},
			},
		}
		require.NoError(w, w.Create(w.Context(), op))
	}
	op.Status.Instances = []v1alpha1.InstanceStatus{{Index: index, Pod: pod, State: state, Stage: v1alpha1.StageRemove, Reasons: reasons}}
	require.NoError(w, w.Status().Update(w.Context(), op))
}

// reconcile looks at every block and the nodes.
func (w *world) reconcile(nodes ...string) {
	w.Helper()
	list := &v1alpha1.PodIndexList{}
	require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	for _, x := range list.Items {
		_, err := w.c.Reconcile(w.Context(), kube.Request(w.ns, x.Name))
		require.NoError(w, err)
	}
	for _, n := range nodes {
		_, err := w.c.Reconcile(w.Context(), kube.Request("", w.name(n)))
		require.NoError(w, err)
	}
}

// requests are the block's in words: "0 temporary maintenance n1", with "gone" when the node is proven lost.
func (w *world) requests(block int32) []string {
	x := &v1alpha1.PodIndex{}
	require.NoError(w, w.Get(w.Context(), client.ObjectKey{Namespace: w.ns, Name: v1alpha1.PodIndexName("db", block)}, x))
	list := []string{}
	for _, m := range x.Spec.Maintenance {
		text := fmt.Sprintf("%d %s %s %s", m.Index, m.Mode, m.Cause, strings.TrimSuffix(m.Node, "."+w.ns))
		if m.NodeGone {
			text += " gone"
		}
		list = append(list, text)
	}
	return list
}

// answer is a node's in words: "Waiting 2 cap.full".
func (w *world) answer(short string) string {
	a := nodestate.AnswerOf(w.getNode(short))
	if a == nil {
		return ""
	}
	return strings.TrimSpace(fmt.Sprintf("%s %d %s", a.State, a.Pods, a.Code()))
}

func (w *world) told() []string {
	var reasons []string
	for {
		select {
		case e := <-w.events.Events:
			reasons = append(reasons, strings.Join(strings.Fields(e)[:2], " "))
		default:
			return reasons
		}
	}
}
