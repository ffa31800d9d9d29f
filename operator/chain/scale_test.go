package chain

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	apiruntime "k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/test/harness/wrap"
	"assent.dev/assent/test/simulation/apiserver"
)

// scale is one set of many pods on an API server in memory, read through the caches that the operator has in production.
type scale struct {
	testing.TB
	client.Client
	server *apiserver.Server
	clock  *clocktesting.FakePassiveClock
	scheme *apiruntime.Scheme
	pods   int32
	links  map[string]Link
	cached client.Reader
}

var scaled = types.NamespacedName{Namespace: "ns", Name: "db"}

func newScale(t testing.TB, pods int32) *scale {
	t.Helper()
	clock := clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))
	scheme := schemeOf(t)
	server := apiserver.New(scheme, clock)
	s := &scale{TB: t, Client: server.Client("operator"), server: server, clock: clock, scheme: scheme, pods: pods}
	set := wrap.LiStatefulSet(scaled.Namespace, scaled.Name).Replicas(pods).Edit(func(spec *v1alpha1.LiStatefulSetSpec) {
		spec.MaxUnavailable = ptr.To(intstr.FromInt32(pods / 20))
	}).Obj()
	require.NoError(t, s.Create(t.Context(), readyNode("n1")))
	require.NoError(t, s.Create(t.Context(), set))
	s.read(s.Client)
	s.step("listatefulset", scaled)
	s.run()
	s.look()
	s.blocks()
	s.step("listatefulset", scaled)
	return s
}

// run makes all StatefulPods and pods as they are long after they were made.
func (s *scale) run() {
	set := &v1alpha1.LiStatefulSet{}
	require.NoError(s, s.Get(s.Context(), scaled, set))
	revisions := &v1alpha1.RevisionList{}
	require.NoError(s, s.List(s.Context(), revisions))
	for i := range s.pods {
		name := fmt.Sprintf("%s-%d", scaled.Name, i)
		labels := map[string]string{
			v1alpha1.LabelApplication: scaled.Name, v1alpha1.LabelSet: scaled.Name, v1alpha1.LabelIndex: strconv.Itoa(int(i)),
			v1alpha1.LabelBlock: strconv.Itoa(int(i / v1alpha1.BlockSize)), v1alpha1.LabelRevision: revisions.Items[0].Name,
			v1alpha1.LabelIncarnation: "0",
		}
		spod := &v1alpha1.StatefulPod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: scaled.Namespace, Name: name, Labels: labels,
				OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(set, v1alpha1.GroupVersion.WithKind("LiStatefulSet"))},
			},
			Spec: v1alpha1.StatefulPodSpec{
				Set: scaled.Name, Application: scaled.Name, Index: i, Revision: revisions.Items[0].Name, State: v1alpha1.Running,
			},
		}
		require.NoError(s, s.Create(s.Context(), spod))
		pod := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: scaled.Namespace, Name: name, Labels: labels,
				OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(spod, v1alpha1.GroupVersion.WithKind("StatefulPod"))},
			},
			Spec:   corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "main", Image: "app:1"}}},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		}
		require.NoError(s, s.Create(s.Context(), pod))
		s.step("statefulpod", types.NamespacedName{Namespace: scaled.Namespace, Name: name})
	}
}

func (s *scale) blocks() {
	for b := int32(0); b*v1alpha1.BlockSize < s.pods; b++ {
		s.step("podindex", types.NamespacedName{Namespace: scaled.Namespace, Name: v1alpha1.PodIndexName(scaled.Name, b)})
	}
}

func (s *scale) step(link string, key types.NamespacedName) {
	_, err := s.links[link].Reconcile(s.Context(), reconcile.Request{NamespacedName: key})
	require.NoError(s, err, "%s %s", link, key)
}

// look begins a leadership term whose caches show everything as it is now.
func (s *scale) look() {
	s.clock.SetTime(s.clock.Now().Add(time.Minute))
	mapper := meta.NewDefaultRESTMapper(nil)
	for gvk := range s.scheme.AllKnownTypes() {
		mapper.Add(gvk, meta.RESTScopeNamespace)
	}
	caches, err := cache.New(&rest.Config{}, cache.Options{
		Scheme: s.scheme, Mapper: mapper, HTTPClient: http.DefaultClient,
		NewInformer: func(_ toolscache.ListerWatcher, o apiruntime.Object, resync time.Duration, by toolscache.Indexers) toolscache.SharedIndexInformer {
			return toolscache.NewSharedIndexInformer(s.frozen(o), o, resync, by)
		},
	})
	require.NoError(s, err)
	go func() { // until the test ends
		if err := caches.Start(s.Context()); err != nil {
			s.Error(err)
		}
	}()
	require.True(s, caches.WaitForCacheSync(s.Context()))
	view, err := kube.NewView(s.Context(), caches)
	require.NoError(s, err)
	s.read(view)
}

// read begins a leadership term that reads there.
func (s *scale) read(cached client.Reader) {
	links, err := New(Options{
		Cached: cached, Live: s.Client, Writer: s.Client, Clock: s.clock, Session: s.clock.Now().String(), Term: s.clock.Now().Unix(),
		Asker: &scripted{}, Timeout: 2 * time.Second,
	})
	require.NoError(s, err)
	s.links, s.cached = map[string]Link{}, cached
	for _, l := range links {
		s.links[l.Name] = l
	}
}

// frozen lists the objects of a kind as they are now, and tells of no change.
func (s *scale) frozen(o apiruntime.Object) toolscache.ListerWatcher {
	gvk, err := apiutil.GVKForObject(o, s.scheme)
	require.NoError(s, err)
	// Not in the informer's goroutine: the server has no lock.
	list := &metav1.List{ListMeta: metav1.ListMeta{ResourceVersion: strconv.FormatInt(s.server.Version(), 10)}}
	for _, item := range s.server.Objects(gvk) {
		list.Items = append(list.Items, apiruntime.RawExtension{Object: item.DeepCopyObject()})
	}
	return toolscache.ToListWatcherWithWatchListSemantics(&toolscache.ListWatch{
		ListWithContextFunc:  func(context.Context, metav1.ListOptions) (apiruntime.Object, error) { return list, nil },
		WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return watch.NewFake(), nil },
	}, onlyLists{})
}

// onlyLists tells an informer that its first objects come by a list.
type onlyLists struct{}

func (onlyLists) IsWatchListSemanticsUnSupported() bool { return true }
