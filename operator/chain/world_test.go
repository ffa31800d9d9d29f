package chain

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wait"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/simulation/apiserver"
)

// world is one namespace of an API server, the whole chain stepped by hand, an ACM whose answers the test writes, and
// a kubelet.
type world struct {
	*testing.T
	client.Client
	ns      string
	clock   *clocktesting.FakePassiveClock
	faults  *wrap.Faults
	cache   *remembered
	acm     *scripted
	links   []Link
	session string
	term    int64
	// restarts after the process was killed at a write.
	restarts int
	rounds   int
	// bad is the image that never becomes ready; held are pods whose termination is not finished.
	bad  string
	held map[string]bool
	// most is the highest number of unavailable pods seen after all were up.
	most int
	// slow keeps the deletes of Pods back, as a network does, and tells the operator nothing; late has them.
	slow bool
	late []func() error
	// skip names a link that does not run.
	skip string
	// events go there, if somebody wants them.
	events events.EventRecorder
	// deleted are the Pods that the operator deleted, by name and revision.
	deleted []string
	// created are the objects that the operator created, and refusedCreates the errors of its other creates, by type and name.
	created        []string
	refusedCreates map[string]error
	// spreads puts the pods on two nodes.
	spreads bool
	// reads counts the live reads by type.
	reads map[string]int
}

// newSmallWorld has an API server in memory, for tests that do not depend on what a real one adds or refuses.
func newSmallWorld(t *testing.T) *world {
	t.Helper()
	c := clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))
	return begin(t, apiserver.New(schemeOf(t), c).Client("operator"), "ns", c)
}

func schemeOf(t testing.TB) *runtime.Scheme {
	scheme := runtime.NewScheme()
	require.NoError(t, clientgoscheme.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	return scheme
}

func begin(t *testing.T, c client.Client, ns string, clock *clocktesting.FakePassiveClock) *world {
	w := &world{T: t, Client: addNodes(t, c, clock), ns: ns, clock: clock, acm: &scripted{}, bad: "bad", held: map[string]bool{}, reads: map[string]int{}, refusedCreates: map[string]error{}}
	w.restart()
	return w
}

// restart begins a new leadership term with an empty memory.
func (w *world) restart() {
	w.term++
	w.session = fmt.Sprintf("session-%d", w.term)
	w.acm.pending, w.acm.answer = nil, nil
	w.faults = &wrap.Faults{Client: &watchful{Client: w.Client, w: w}}
	w.cache = &remembered{Reader: wrap.Recent{Client: w.Client}, w: w}
	var err error
	w.links, err = New(Options{
		Cached: w.cache, Live: &counted{w.Client, w.reads}, Writer: w.faults, Clock: w.clock, Session: w.session, Term: w.term, Asker: w.acm,
		Timeout: 2 * time.Second, Events: w.events,
	})
	require.NoError(w, err)
}

// watchful notes every create, and checks every delete of a live Pod: it needs a recorded grant of the deleter's own leadership term.
type watchful struct {
	client.Client
	w *world
}

func (c *watchful) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	name, err := fmt.Sprintf("%T %s", o, o.GetName()), c.Client.Create(ctx, o, opts...)
	if err != nil {
		c.w.refusedCreates[name] = err
	} else if !slices.Contains(opts, client.CreateOption(client.DryRunAll)) {
		c.w.created = append(c.w.created, name)
	}
	return err
}

func (c *watchful) Delete(ctx context.Context, o client.Object, opts ...client.DeleteOption) error {
	if pod, ok := o.(*corev1.Pod); ok && pod.Status.Phase != corev1.PodFailed {
		s := c.w.statefulPod(pod.Name)
		require.NotNil(c.w, s.Spec.Grant, "deleting %s without a grant", pod.Name)
		require.Equal(c.w, c.w.session, s.Spec.Grant.Session)
		require.Equal(c.w, string(pod.UID), s.Spec.Grant.PodUID)
		require.Equal(c.w, v1alpha1.StageRemove, s.Spec.Grant.Stage)
		if c.w.slow {
			c.w.late = append(c.w.late, func() error { return c.Client.Delete(c.w.Context(), o, opts...) })
			return context.DeadlineExceeded
		}
	}
	err := c.Client.Delete(ctx, o, opts...)
	if pod, ok := o.(*corev1.Pod); ok && err == nil {
		c.w.deleted = append(c.w.deleted, pod.Name)
	}
	return err
}

// round lets everybody do what there is to do, once.
func (w *world) round() {
	// A sign of life: eight of these tests share the cores, also under the race detector.
	if w.rounds++; w.rounds%10 == 0 {
		w.Logf("round %d", w.rounds)
	}
	w.cache.begin()
	for _, link := range w.links {
		if link.Name == w.skip {
			continue
		}
		if !w.drive(link) {
			w.restarts++
			w.restart()
			return
		}
	}
	w.cache.end()
	w.acm.deliver()
	w.kubelet()
	w.clock.SetTime(w.clock.Now().Add(600 * time.Millisecond))
}

// drive reconciles everything that a link is asked for; false when the process was killed.
func (w *world) drive(link Link) bool {
	seen := map[reconcile.Request]bool{}
	for _, o := range w.objects() {
		for _, r := range link.Requests(o) {
			if seen[r] {
				continue
			}
			seen[r] = true
			_, err := link.Reconcile(w.Context(), r)
			if errors.Is(err, wrap.ErrCrash) || w.faults.FailAt > 0 && len(w.faults.Writes) >= w.faults.FailAt {
				return false
			}
			if !errors.Is(err, context.DeadlineExceeded) {
				require.NoError(w, err, "%s %s", link.Name, r.Name)
			}
		}
	}
	return true
}

func (w *world) objects() []client.Object {
	var all []client.Object
	for _, list := range []client.ObjectList{
		&v1alpha1.LiStatefulSetList{}, &v1alpha1.PodIndexList{}, &v1alpha1.OperationList{}, &v1alpha1.StatefulPodList{}, &corev1.PodList{},
	} {
		require.NoError(w, w.cache.List(w.Context(), list, client.InNamespace(w.ns)))
		all = append(all, items(list)...)
	}
	return all
}

func items(list client.ObjectList) []client.Object {
	var out []client.Object
	switch l := list.(type) {
	case *v1alpha1.LiStatefulSetList:
		out = pointers(l.Items)
	case *v1alpha1.PodIndexList:
		out = pointers(l.Items)
	case *v1alpha1.OperationList:
		out = pointers(l.Items)
	case *v1alpha1.StatefulPodList:
		out = pointers(l.Items)
	case *corev1.PodList:
		out = pointers(l.Items)
	}
	return out
}

func pointers[T any, P interface {
	*T
	client.Object
}](list []T) []client.Object {
	var out []client.Object
	for i := range list {
		out = append(out, P(&list[i]))
	}
	return out
}

// until runs rounds until the condition holds.
func (w *world) until(what string, condition func() bool) {
	w.Helper()
	for range 120 {
		if condition() {
			return
		}
		w.round()
	}
	require.Fail(w, "it never came to: "+what, w.describe())
}

// eventually runs rounds until the condition holds, for what other processes do in real time.
func (w *world) eventually(what string, condition func() bool) {
	w.Helper()
	wait.NoError(w, what, func() error {
		if condition() {
			return nil
		}
		w.round()
		return notYet{w}
	})
}

// notYet describes the fixture only if a wait fails.
type notYet struct{ w *world }

func (n notYet) Error() string { return n.w.describe() }

// accounts waits for the namespace's service account, without which no Pod is admitted.
func (w *world) accounts() {
	w.Helper()
	w.eventually("a service account", func() bool { return w.get("default", &corev1.ServiceAccount{}) })
}

// rest runs until nothing is open and three rounds write nothing.
func (w *world) rest() {
	w.Helper()
	quiet := 0
	w.until("rest", func() bool {
		before := len(w.faults.Writes)
		w.round()
		if len(w.faults.Writes) == before && w.openOperations() == 0 {
			quiet++
		} else {
			quiet = 0
		}
		if quiet == 2 {
			w.catchUp()
		}
		return quiet >= 3
	})
}

// catchUp returns when the API server's memory, from which the operator reads here, has all that was written: what is not seen yet
// looks like rest. Only a list of the newest waits for that, and every round has one of the other kinds.
func (w *world) catchUp() {
	w.Helper()
	for _, list := range []client.ObjectList{&v1alpha1.LiStatefulSetList{}, &v1alpha1.PodIndexList{}} {
		require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	}
}

func (w *world) openOperations() int {
	n := 0
	for _, o := range w.operations() {
		if !o.Ended() {
			n++
		}
	}
	return n
}

func (w *world) create(set *wrap.Set) {
	require.NoError(w, w.Create(w.Context(), set.Obj()))
}

func (w *world) edit(name string, change func(*v1alpha1.LiStatefulSetSpec)) {
	s := &v1alpha1.LiStatefulSet{}
	w.get(name, s)
	change(&s.Spec)
	require.NoError(w, w.Update(w.Context(), s))
}

func image(text string) func(*v1alpha1.LiStatefulSetSpec) {
	return func(s *v1alpha1.LiStatefulSetSpec) { s.Template = wrap.Template(text) }
}

func replicas(n int32) func(*v1alpha1.LiStatefulSetSpec) {
	return func(s *v1alpha1.LiStatefulSetSpec) { s.Replicas = &n }
}

func (w *world) get(name string, o client.Object) bool {
	err := w.Get(w.Context(), client.ObjectKey{Namespace: w.ns, Name: name}, o)
	require.NoError(w, client.IgnoreNotFound(err))
	return !apierrors.IsNotFound(err)
}

func (w *world) pod(name string) *corev1.Pod {
	p := &corev1.Pod{}
	if !w.get(name, p) {
		return nil
	}
	return p
}

func (w *world) statefulPod(name string) *v1alpha1.StatefulPod {
	s := &v1alpha1.StatefulPod{}
	if !w.get(name, s) {
		return nil
	}
	return s
}

func (w *world) statefulPods() []v1alpha1.StatefulPod {
	list := &v1alpha1.StatefulPodList{}
	require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	return list.Items
}

func (w *world) operations() []v1alpha1.Operation {
	list := &v1alpha1.OperationList{}
	require.NoError(w, w.List(w.Context(), list, client.InNamespace(w.ns)))
	return list.Items
}

// instances lists where every instance stands: "db-0-dep-2 db-1 Waiting acm.unavailable".
func (w *world) instances() []string {
	list := []string{}
	for _, o := range w.operations() {
		for _, i := range o.Status.Instances {
			line := fmt.Sprintf("%s %s %s", o.Name, i.Pod, i.State)
			if len(i.Reasons) > 0 {
				line += " " + i.Reasons[0].Code
			}
			list = append(list, line)
		}
	}
	slices.Sort(list)
	return list
}

func (w *world) has(instance string) func() bool {
	return func() bool { return slices.Contains(w.instances(), instance) }
}

// images are what the pods run: "db-0=app:1".
func (w *world) images() []string {
	pods := &corev1.PodList{}
	require.NoError(w, w.List(w.Context(), pods, client.InNamespace(w.ns)))
	list := []string{}
	for _, p := range pods.Items {
		list = append(list, p.Name+"="+p.Spec.Containers[0].Image)
	}
	slices.Sort(list)
	return list
}

func (w *world) uids() map[string]types.UID {
	pods := &corev1.PodList{}
	require.NoError(w, w.List(w.Context(), pods, client.InNamespace(w.ns)))
	uids := map[string]types.UID{}
	for _, p := range pods.Items {
		uids[p.Name] = p.UID
	}
	return uids
}

func (w *world) describe() string {
	lines := append(w.instances(), w.images()...)
	for _, s := range w.statefulPods() {
		lines = append(lines, fmt.Sprintf("%s: %+v grant %+v status %+v", s.Name, s.Spec.State, s.Spec.Grant, s.Status.Message))
	}
	return strings.Join(append(lines, w.faults.Writes...), "\n")
}

// openGrant is the StatefulPod's grant; nil once it is finished.
func openGrant(s *v1alpha1.StatefulPod) *v1alpha1.Grant {
	if g := s.Spec.Grant; g != nil && s.Status.Finished != g.Decision {
		return g
	}
	return nil
}

func (w *world) status(name string) v1alpha1.LiStatefulSetStatus {
	s := &v1alpha1.LiStatefulSet{}
	require.True(w, w.get(name, s))
	return s.Status
}

// quiet runs until nothing is written for some rounds, whether or not Operations are open.
func (w *world) quiet() {
	w.Helper()
	still := 0
	w.until("quiet", func() bool {
		before := len(w.faults.Writes)
		w.round()
		if len(w.faults.Writes) > before {
			still = 0
		}
		if still++; still == 5 {
			w.catchUp()
		}
		return still > 8
	})
}

func (w *world) podNames() []string { return slices.Sorted(maps.Keys(w.uids())) }
