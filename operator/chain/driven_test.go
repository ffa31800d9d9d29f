package chain

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/simulation/apiserver"
)

// driven is a large set whose controllers run on events and timers alone, as under a manager. Pods are Ready at once.
type driven struct {
	*scale
	acm    *scripted
	cache  *indexed
	chain  []Link
	events []apiserver.Change
	due    map[job]time.Time
	// allow is how many updates the ACM still approves. It defers the others with cap.full.
	allow int
	// stuck: the watch of Pods delivers nothing.
	stuck bool
	// deleted are the Pods that went, and warm is their number when roll returned.
	deleted []string
	warm    int
	// costs counts objects that were listed from the cache, Pods that were listed live, pods named in requests, and echoes.
	costs map[string]int
}

type job struct {
	link int
	key  types.NamespacedName
}

func newDriven(t testing.TB, pods int32) *driven {
	t.Helper()
	return drive(t, newScale(t, pods))
}

// drive starts the controllers.
func drive(t testing.TB, s *scale) *driven {
	t.Helper()
	d := &driven{scale: s, acm: &scripted{}, due: map[job]time.Time{}, costs: map[string]int{}}
	d.acm.evaluate = d.highestFirst()
	d.cache = &indexed{stores: map[string]toolscache.Indexer{}, costs: d.costs}
	view, err := kube.NewView(t.Context(), d.cache)
	require.NoError(t, err)
	d.chain, err = New(Options{
		Cached: view, Live: &livePods{d.Client, d.costs}, Writer: d.Client, Clock: d.clock, Session: "driven", Term: 1, Asker: d.acm, Timeout: 2 * time.Second,
	})
	require.NoError(t, err)
	for _, o := range d.server.NewCache().All() {
		d.deliver(apiserver.Change{Object: o})
	}
	d.server.Watch(func(c apiserver.Change) { d.events = append(d.events, c) })
	d.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.MaxUnavailable = new(intstr.FromInt32(1)) })
	d.pass(time.Minute)
	return d
}

func (d *driven) highestFirst() func(acmrequest.Question, *acmv1.Instance) acmrequest.Decision {
	var asked uint64
	var highest int32
	return func(q acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
		if q.Number != asked {
			asked, highest = q.Number, 0
			d.costs["named"] += len(q.State.Pods) + len(q.State.Instances)
			for _, other := range q.State.Instances {
				highest = max(highest, other.Index)
			}
		}
		if d.allow == 0 || i.Index < highest || len(q.State.Caps[0].Taken) > 0 {
			return deferred(acmrequest.CodeCapFull, "no more may be down")
		}
		d.allow--
		return acmrequest.Decision{Verdict: acmrequest.Approve}
	}
}

func (d *driven) edit(change func(*v1alpha1.LiStatefulSetSpec)) {
	set := &v1alpha1.LiStatefulSet{}
	require.NoError(d, d.Get(d.Context(), scaled, set))
	change(&set.Spec)
	require.NoError(d, d.Update(d.Context(), set))
}

// roll begins an update, and returns when one pod is through and every status says why the others wait.
func (d *driven) roll() {
	d.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Template = wrap.Template(fmt.Sprint("app:", len(d.deleted)+2)) })
	d.pass(time.Duration(20+8*d.pods/v1alpha1.BlockSize) * time.Second)
	d.update(1)
	d.warm = len(d.deleted)
}

// update lets so many pods go, and returns when they are back.
func (d *driven) update(pods int) {
	want := len(d.deleted) + pods
	d.allow, d.acm.notified = pods, true
	d.until("the update", func() bool { return len(d.deleted) == want })
	d.pass(time.Second)
}

// lose deletes a Pod, and returns when another has its name.
func (d *driven) lose(name string) {
	before := d.pod(name)
	require.NoError(d, d.Delete(d.Context(), before, client.GracePeriodSeconds(0)))
	d.pass(10 * time.Second)
	require.NotEqual(d, before.UID, d.pod(name).UID)
}

func (d *driven) pod(name string) *corev1.Pod {
	pod := &corev1.Pod{}
	require.NoError(d, d.Get(d.Context(), types.NamespacedName{Namespace: scaled.Namespace, Name: name}, pod))
	return pod
}

func (d *driven) setReady(name string, ready corev1.ConditionStatus) {
	pod := d.pod(name)
	pod.Status.Phase, pod.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
	require.NoError(d, d.Status().Update(d.Context(), pod))
}

// counting returns the costs of what happens meanwhile.
func (d *driven) counting(do func()) map[string]int {
	clear(d.costs)
	do()
	return maps.Clone(d.costs)
}

func (d *driven) pass(long time.Duration) {
	end := d.clock.Now().Add(long)
	d.until("time to pass", func() bool { return !d.clock.Now().Before(end) })
}

func (d *driven) until(what string, done func() bool) {
	d.Helper()
	for end := d.clock.Now().Add(10 * time.Minute); !done(); d.next() {
		require.True(d, d.clock.Now().Before(end), "it never came to %s", what)
	}
}

// next does the first that is left of: all events, the ACM's answer, the reconciles that are due, and 50 ms of time.
func (d *driven) next() {
	if events := d.events; len(events) > 0 {
		d.events = nil
		for _, c := range events {
			d.kubelet(c)
			d.deliver(c)
		}
		return
	}
	if d.acm.pending != nil {
		d.acm.deliver()
		d.due[job{slices.IndexFunc(d.chain, func(l Link) bool { return l.Name == "operation" }), scaled}] = d.clock.Now()
		return
	}
	var jobs []job
	for j, at := range d.due {
		if !at.After(d.clock.Now()) {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b job) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	for _, j := range jobs {
		delete(d.due, j)
		result, err := d.chain[j.link].Reconcile(d.Context(), reconcile.Request{NamespacedName: j.key})
		require.NoError(d, err)
		if result.RequeueAfter > 0 {
			d.due[j] = d.clock.Now().Add(result.RequeueAfter)
		}
	}
	if len(jobs) == 0 {
		d.clock.SetTime(d.clock.Now().Add(50 * time.Millisecond))
	}
}

func (d *driven) kubelet(c apiserver.Change) {
	pod, ok := c.Object.(*corev1.Pod)
	switch {
	case !ok:
	case c.Deleted:
		d.deleted = append(d.deleted, pod.Name)
	case pod.DeletionTimestamp != nil:
		require.NoError(d, d.Delete(d.Context(), pod.DeepCopy(), client.GracePeriodSeconds(0)))
	case pod.Spec.NodeName == "":
		pod = pod.DeepCopy()
		pod.Spec.NodeName = "n1"
		require.NoError(d, d.Update(d.Context(), pod))
	case len(pod.Status.Conditions) == 0:
		d.setReady(pod.Name, corev1.ConditionTrue)
	case pod.Annotations[v1alpha1.AnnotationEcho] != "":
		d.costs["echoes"]++
	}
}

func (d *driven) deliver(c apiserver.Change) {
	if _, pod := c.Object.(*corev1.Pod); pod && d.stuck {
		return
	}
	if store := d.cache.store(c.Object); c.Deleted {
		require.NoError(d, store.Delete(c.Object))
	} else {
		require.NoError(d, store.Update(c.Object))
	}
	for n, link := range d.chain {
		at := d.clock.Now()
		if link.Name == "listatefulset" { // it gathers changes
			at = at.Add(time.Second)
		}
		for _, r := range link.Requests(c.Object) {
			if old, planned := d.due[job{n, r.NamespacedName}]; !planned || at.Before(old) {
				d.due[job{n, r.NamespacedName}] = at
			}
		}
	}
}

// indexed is the cache of one namespace under a View.
type indexed struct {
	cache.Cache
	stores map[string]toolscache.Indexer
	costs  map[string]int
}

func (c *indexed) store(o runtime.Object) toolscache.Indexer {
	kind := strings.TrimSuffix(reflect.TypeOf(o).Elem().Name(), "List")
	if c.stores[kind] == nil {
		c.stores[kind] = toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, toolscache.Indexers{})
	}
	return c.stores[kind]
}

func (c *indexed) IndexField(_ context.Context, o client.Object, field string, of client.IndexerFunc) error {
	return c.store(o).AddIndexers(toolscache.Indexers{field: func(o any) ([]string, error) { return of(o.(client.Object)), nil }})
}

func (c *indexed) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	o, found, err := c.store(into).GetByKey(toolscache.NamespacedNameAsObjectName(key).String())
	if err != nil || !found {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(o.(runtime.Object).DeepCopyObject()).Elem())
	return nil
}

func (c *indexed) List(_ context.Context, list client.ObjectList, options ...client.ListOption) (err error) {
	o := (&client.ListOptions{}).ApplyOptions(options)
	var found []any
	if o.FieldSelector == nil {
		found = c.store(list).List()
	} else if found, err = c.store(list).ByIndex(o.FieldSelector.Requirements()[0].Field, o.FieldSelector.Requirements()[0].Value); err != nil {
		return err
	}
	c.costs["listed"] += len(found)
	items := make([]runtime.Object, 0, len(found))
	for _, item := range found {
		if item := item.(client.Object); o.LabelSelector == nil || o.LabelSelector.Matches(labels.Set(item.GetLabels())) {
			items = append(items, item)
		}
	}
	return meta.SetList(list, items)
}

// livePods counts the Pods that lists return.
type livePods struct {
	client.Reader
	costs map[string]int
}

func (l livePods) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	err := l.Reader.List(ctx, list, options...)
	if pods, ok := list.(*corev1.PodList); ok {
		l.costs["listed live"] += len(pods.Items)
	}
	return err
}

// BenchmarkOnePod measures all controllers together while one pod is lost and comes back, and while one is updated and all
// others wait. The API server and the ACM are models, whose time counts too.
func BenchmarkOnePod(b *testing.B) {
	log.SetLogger(logr.Discard())
	for _, pods := range []int32{10, 100, 1000, 10_000} {
		d := newDriven(b, pods)
		b.Run(fmt.Sprint("lost/", pods), func(b *testing.B) {
			for b.Loop() {
				d.lose("db-7")
			}
		})
		d.roll()
		b.Run(fmt.Sprint("updated/", pods), func(b *testing.B) {
			for left := pods - 1; b.Loop(); left-- {
				if left == 0 {
					b.StopTimer()
					d.roll()
					left = pods - 1
					b.StartTimer()
				}
				d.update(1)
			}
		})
	}
}
