//go:build integration

package statefulpod

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/session"
	"assent.dev/assent/test/harness/controlplane"
	"assent.dev/assent/test/harness/install"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/harness/wrap/live"
)

func TestMain(m *testing.M) { controlplane.Main(m) }

// Other packages share the API server, and their pods name a node "n1" that must not exist.
const node = "statefulpod-node"

// world is one StatefulPod, db-0, in a namespace of a real API server, and a controller that is stepped by hand under
// the operator's own account. The test is the operation controller, the kubelet and everybody else.
type world struct {
	*testing.T
	client.Client
	ns     string
	set    *v1alpha1.LiStatefulSet
	clock  *clocktesting.FakePassiveClock
	faults *wrap.Faults
	events *events.FakeRecorder
	c      *Controller
	term   int64
	// decisions so far.
	decisions int
	// full: more pods of the application are down than when something was approved.
	full bool
}

// roles are installed once.
var roles sync.Once

// operator is a client with the operator's rights and no others.
func operator(t *testing.T) client.Client {
	t.Helper()
	cp, admin := live.Cluster(t, controlplane.Shared)
	roles.Do(func() {
		ns := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "assent-system"}}
		require.NoError(t, client.IgnoreAlreadyExists(admin.Create(t.Context(), ns)))
		dir, err := live.Config("rbac")
		require.NoError(t, err)
		require.NoError(t, install.Apply(t.Context(), cp.Config(), dir))
	})
	config := rest.CopyConfig(cp.Config())
	config.Impersonate = rest.ImpersonationConfig{
		UserName: "system:serviceaccount:assent-system:assent-operator", Groups: []string{"system:serviceaccounts", "system:authenticated"},
	}
	c, err := client.New(config, client.Options{Scheme: live.Scheme(t)})
	require.NoError(t, err)
	return c
}

func newWorld(t *testing.T) *world {
	t.Helper()
	_, c := live.Cluster(t, controlplane.Shared)
	w := &world{T: t, Client: c, ns: live.Namespace(t, c), clock: clocktesting.NewFakePassiveClock(time.Now().Truncate(time.Second))}
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: "default"}}
	require.NoError(t, client.IgnoreAlreadyExists(c.Create(t.Context(), account)))
	w.makeNode()
	w.set = wrap.LiStatefulSet(w.ns, "db").Edit(func(s *v1alpha1.LiStatefulSetSpec) {
		s.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
	}).Obj()
	require.NoError(t, c.Create(t.Context(), w.set))
	w.revision("r0", "app:1", "1")
	w.revision("r1", "app:2", "1")
	w.restart()
	return w
}

// makeNode makes the node that all tests share, with room for larger containers.
func (w *world) makeNode() {
	room := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("64"), corev1.ResourceMemory: resource.MustParse("64Gi"), corev1.ResourcePods: resource.MustParse("100")}
	n := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: node, Labels: map[string]string{corev1.LabelTopologyZone: "a"}}}
	if err := w.Create(w.Context(), n); apierrors.IsAlreadyExists(err) {
		return
	}
	n.Status.Capacity, n.Status.Allocatable = room, room
	require.NoError(w, w.Status().Update(w.Context(), n))
}

// restart begins a new leadership term with an empty memory.
func (w *world) restart() {
	w.term++
	m, err := metrics.New(nil)
	require.NoError(w, err)
	api := operator(w.T)
	w.faults = &wrap.Faults{Client: api}
	w.events = events.NewFakeRecorder(1000)
	w.c = New(kube.Deps{
		Cached: api, Live: api, Writer: w.faults, Clock: w.clock, Session: session.New(fmt.Sprintf("s%d", w.term), w.term, w.clock),
		Approvals: session.NewApprovals(w.clock), Events: w.events, Metrics: m, Marks: &kube.Marks{}, StatefulPods: kube.NewWritten[*v1alpha1.StatefulPod](w.clock),
	}, func(context.Context, types.NamespacedName, string) (bool, error) { return !w.full, nil })
}

func (w *world) revision(name, image, cpu string) {
	template := fmt.Sprintf(`{"spec":{"containers":[{"name":"main","image":%q,"resources":{"requests":{"cpu":%q}}}]}}`, image, cpu)
	require.NoError(w, w.Create(w.Context(), &v1alpha1.Revision{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.ns, Name: name},
		Spec:       v1alpha1.RevisionSpec{Set: "db", Template: runtime.RawExtension{Raw: []byte(template)}},
	}))
}

// exists makes a StatefulPod that is approved to run r0.
func (w *world) exists(name string, change func(*v1alpha1.StatefulPodSpec)) {
	s := &v1alpha1.StatefulPod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: w.ns, Name: name, Labels: map[string]string{v1alpha1.LabelSet: "db", v1alpha1.LabelIndex: "0"},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(w.set, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))},
		},
		Spec: v1alpha1.StatefulPodSpec{Set: "db", Application: "db", Revision: "r0", State: v1alpha1.Running},
	}
	if change != nil {
		change(&s.Spec)
	}
	require.NoError(w, w.Create(w.Context(), s))
}

func plain(*v1alpha1.StatefulPodSpec) {}

// runs makes db-0 and its available Pod.
func (w *world) runs(change func(*v1alpha1.StatefulPodSpec)) {
	w.Helper()
	w.exists("db-0", change)
	w.rest()
	w.starts()
	w.rest()
	require.True(w, w.statefulPod().Status.Available, w.statefulPod().Status.Message)
	w.faults.Writes = nil
}

// approved says what an approval changes, besides recording it.
type approved func(*v1alpha1.StatefulPodSpec)

// grant records an approval for db-0 as the operation controller does.
func (w *world) grant(kind v1alpha1.OperationType, stage v1alpha1.Stage, change approved) string {
	s := w.statefulPod()
	w.decisions++
	decision := fmt.Sprintf("d%d", w.decisions)
	g := &v1alpha1.Grant{
		Operation: "op", Type: kind, Stage: stage, Decision: decision, Session: w.c.deps.Session.ID,
		Previous: &v1alpha1.Approved{Revision: s.Spec.Revision, State: s.Spec.State},
	}
	if p := w.pod(); p != nil {
		g.PodUID = string(p.UID)
	}
	change(&s.Spec)
	s.Spec.Grant = g
	require.NoError(w, w.Update(w.Context(), s))
	w.c.deps.Approvals.Receive(approval.Approval{Decision: decision, Deadline: w.clock.Now().Add(30 * time.Second)})
	w.c.deps.Approvals.Record(decision)
	return decision
}

func to(revision string) approved {
	return func(s *v1alpha1.StatefulPodSpec) { s.Revision = revision }
}

func stop(s *v1alpha1.StatefulPodSpec) { s.State = v1alpha1.Stopped }

func outOfService(s *v1alpha1.StatefulPodSpec) { s.OutOfService = true }

func as(s *v1alpha1.StatefulPodSpec) {}

// step looks once at db-0, or at another StatefulPod.
func (w *world) step(name ...string) reconcile.Result {
	w.Helper()
	result, err := w.try(append(name, "db-0")[0])
	require.NoError(w, err)
	return result
}

func (w *world) try(name string) (reconcile.Result, error) {
	return w.c.Reconcile(w.Context(), reconcile.Request{NamespacedName: client.ObjectKey{Namespace: w.ns, Name: name}})
}

// rest steps until nothing is written.
func (w *world) rest(name ...string) {
	w.Helper()
	for range 12 {
		before := len(w.faults.Writes)
		w.step(name...)
		if len(w.faults.Writes) == before {
			return
		}
	}
	require.Fail(w, "it never came to rest", strings.Join(w.faults.Writes, "\n"))
}

func (w *world) pass(d time.Duration) { w.clock.SetTime(w.clock.Now().Add(d)) }

func (w *world) get(name string, o client.Object) bool {
	err := w.Get(w.Context(), client.ObjectKey{Namespace: w.ns, Name: name}, o)
	require.NoError(w, client.IgnoreNotFound(err))
	return !apierrors.IsNotFound(err)
}

func (w *world) statefulPod() *v1alpha1.StatefulPod {
	s := &v1alpha1.StatefulPod{}
	require.True(w, w.get("db-0", s))
	return s
}

func (w *world) pod() *corev1.Pod {
	p := &corev1.Pod{}
	if !w.get("db-0", p) {
		return nil
	}
	return p
}

func (w *world) claim(name string) *corev1.PersistentVolumeClaim {
	c := &corev1.PersistentVolumeClaim{}
	if !w.get(name, c) {
		return nil
	}
	return c
}

// starts binds the Pod to the node and reports its containers as running and ready.
func (w *world) starts() {
	p := w.pod()
	if p.Spec.NodeName == "" {
		binding := &corev1.Binding{Target: corev1.ObjectReference{Kind: "Node", Name: node}}
		require.NoError(w, w.SubResource("binding").Create(w.Context(), p, binding))
	}
	w.report(func(*corev1.PodStatus) {})
}

// report tells the Pod's status as a kubelet does that has taken up all of its spec: its own conditions, leaving others'.
func (w *world) report(change func(*corev1.PodStatus)) {
	p := w.pod()
	s := corev1.PodStatus{Phase: corev1.PodRunning, ObservedGeneration: p.Generation}
	ready := corev1.ConditionTrue
	for _, g := range p.Spec.ReadinessGates {
		if c := condition(p, g.ConditionType); c == nil || c.Status != corev1.ConditionTrue {
			ready = corev1.ConditionFalse
		}
	}
	for _, c := range p.Status.Conditions {
		if strings.HasPrefix(string(c.Type), "assent.dev/") {
			s.Conditions = append(s.Conditions, c)
		}
	}
	now := metav1.NewTime(w.clock.Now())
	s.Conditions = append(s.Conditions, corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionTrue, LastTransitionTime: now},
		corev1.PodCondition{Type: corev1.PodReady, Status: ready, LastTransitionTime: now})
	for _, c := range p.Spec.Containers {
		s.ContainerStatuses = append(s.ContainerStatuses, corev1.ContainerStatus{
			Name: c.Name, Image: c.Image, ImageID: "sha:" + c.Image, ContainerID: "test://" + c.Image, Ready: true, Resources: c.Resources.DeepCopy(),
			State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}},
		})
	}
	change(&s)
	p.Status = s
	require.NoError(w, w.Status().Update(w.Context(), p))
}

func condition(p *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range p.Status.Conditions {
		if p.Status.Conditions[i].Type == kind {
			return &p.Status.Conditions[i]
		}
	}
	return nil
}

// ends lets go of a Pod or claim that terminates.
func (w *world) ends(o client.Object) {
	w.Helper()
	require.NotNil(w, o.GetDeletionTimestamp())
	if len(o.GetFinalizers()) > 0 {
		o.SetFinalizers(nil)
		require.NoError(w, w.Update(w.Context(), o))
		return
	}
	require.NoError(w, client.IgnoreNotFound(w.Delete(w.Context(), o, client.GracePeriodSeconds(0))))
}

func claims(size string) func(*v1alpha1.StatefulPodSpec) {
	return func(s *v1alpha1.StatefulPodSpec) {
		s.Claims = []v1alpha1.VolumeClaimTemplate{{Name: "data", Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
			Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(size)}},
		}}}
	}
}

// heals lets writes through again, of the same process.
func (w *world) heals() {
	w.faults = &wrap.Faults{Client: w.faults.Client}
	w.c.deps.Writer, w.c.pods = w.faults, kube.NewPods(w.faults)
}

// writes are the operator's to a kind, or to all, since the last time it was asked.
func (w *world) writes(kind string) []string {
	var list []string
	for _, write := range w.faults.Writes {
		if kind == "" || strings.Contains(write, " "+kind+" ") {
			list = append(list, write)
		}
	}
	w.faults.Writes = nil
	return list
}

// told are the reasons of events since the last time it was asked.
func (w *world) told() []string {
	var reasons []string
	for {
		select {
		case e := <-w.events.Events:
			reasons = append(reasons, strings.Fields(e)[1])
		default:
			return reasons
		}
	}
}
