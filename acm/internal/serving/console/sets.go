package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
)

// Sets caches status.cause of the cluster's LiStatefulSets. No decision depends on it. Safe for concurrent use.
type Sets struct {
	informer cache.SharedInformer
	// failure is nil while the watch works.
	failure atomic.Pointer[error]
}

// set is what the cache keeps of a LiStatefulSet.
type set struct {
	metav1.ObjectMeta
	application, policy string
	cause               *v1alpha1.RootCause
	mode                guarding.Mode
}

// pagedLists makes client-go list in pages, because a proxy may buffer a streamed list.
type pagedLists struct{}

// IsWatchListSemanticsUnSupported turns off client-go's streamed lists.
func (pagedLists) IsWatchListSemanticsUnSupported() bool { return true }

// NewSets creates an empty cache, which Run fills.
func NewSets(client dynamic.Interface) *Sets {
	s := &Sets{}
	all := client.Resource(v1alpha1.GroupVersion.WithResource("listatefulsets"))
	s.informer = cache.NewSharedInformer(cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) { return all.List(ctx, o) },
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			w, err := all.Watch(ctx, o)
			if err != nil {
				s.failure.Store(&err) // client-go retries a refused connection without calling the error handler
				return nil, fmt.Errorf("watching LiStatefulSets: %w", err)
			}
			s.failure.Store(nil)
			return w, nil
		},
	}, pagedLists{}), &unstructured.Unstructured{}, 0)
	return s
}

// Run watches until ctx ends. The console shows a failure, such as a missing right, and the watch is retried.
func (s *Sets) Run(ctx context.Context) error {
	failed := func(_ *cache.Reflector, err error) { s.failure.Store(&err) }
	if err := errors.Join(s.informer.SetTransform(trimSet), s.informer.SetWatchErrorHandler(failed)); err != nil {
		return fmt.Errorf("preparing the cache of LiStatefulSets: %w", err)
	}
	s.informer.RunWithContext(ctx)
	return nil
}

// trimSet reduces a LiStatefulSet to a set. It treats a status that cannot be decoded as empty, because an error here would hide all
// sets.
func trimSet(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}
	var read struct {
		Spec struct {
			Application string           `json:"application"`
			Policy      string           `json:"policy"`
			Guards      *v1alpha1.Guards `json:"guards"`
		} `json:"spec"`
		Status v1alpha1.LiStatefulSetStatus `json:"status"`
	}
	if runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, &read) != nil {
		read.Status = v1alpha1.LiStatefulSetStatus{}
	}
	state := guarding.Of(&v1alpha1.LiStatefulSet{Spec: v1alpha1.LiStatefulSetSpec{Guards: read.Spec.Guards}}, guarding.Circumstances{})
	trimmed := &set{
		ObjectMeta:  metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: u.GetName(), ResourceVersion: u.GetResourceVersion()},
		application: cmp.Or(read.Spec.Application, u.GetName()), policy: read.Spec.Policy, mode: state.Mode, cause: read.Status.Cause,
	}
	return trimmed, nil
}

// failureNotes returns why no causes are shown. It returns nil while the cache is current.
func (s *Sets) failureNotes() []string {
	if s == nil {
		return nil
	}
	const prefix = "The console cannot show what is stuck: "
	err := s.failure.Load()
	switch {
	case err != nil && apierrors.IsForbidden(*err):
		return []string{prefix + "the ACM may not list and watch LiStatefulSets. Update the ClusterRole assent-acm."}
	case err != nil:
		return []string{prefix + (*err).Error()}
	case !s.informer.HasSynced():
		return []string{prefix + "the LiStatefulSets are not listed yet."}
	}
	return nil
}

// byApplication groups the sets. It is empty while the watch fails, because an outdated way out may do harm.
// The key has no cluster: as for pods, an ACM reads one cluster, whatever name the operator gives it.
func (s *Sets) byApplication() map[cache.ObjectName][]*set {
	if s == nil || len(s.failureNotes()) > 0 {
		return nil
	}
	all := map[cache.ObjectName][]*set{}
	for _, o := range s.informer.GetStore().List() {
		one := o.(*set)
		key := cache.NewObjectName(one.Namespace, one.application)
		all[key] = append(all[key], one)
	}
	return all
}
