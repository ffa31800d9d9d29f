package teampolicy

import (
	"context"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Synced is closed once the names of all Policies are known, or that the ACM can read none. Until then a bundle could answer in
// place of the Policy of its name.
func (r *Registry) Synced() <-chan struct{} { return r.synced }

// paged has client-go list in pages: a proxy may hold a streamed list back.
type paged struct{}

// IsWatchListSemanticsUnSupported is what client-go asks.
func (paged) IsWatchListSemanticsUnSupported() bool { return true }

// Run follows the Policies until ctx ends.
func (r *Registry) Run(ctx context.Context) error {
	all, synced := r.o.Dynamic.Resource(v1alpha1.GroupVersion.WithResource("policies")), sync.OnceFunc(func() { close(r.synced) })
	informer := cache.NewSharedInformer(cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			// An informer first lists at resourceVersion 0, which the API server may answer from a cache of any age. That could
			// lack a Policy, or its last good rules.
			o.ResourceVersion = ""
			return all.List(ctx, o)
		},
		WatchFuncWithContext: all.Watch,
	}, paged{}), &unstructured.Unstructured{}, 0)
	absent := sync.OnceFunc(func() {
		r.o.Log.Info("only bundles decide, since the CRD Policy is absent or may not be listed; apply config/crd and config/rbac")
		synced()
	})
	events, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { r.put(ctx, o) }, UpdateFunc: func(_, o any) { r.put(ctx, o) }, DeleteFunc: r.remove,
	})
	if err := errors.Join(err, informer.SetTransform(typed), informer.SetWatchErrorHandlerWithContext(func(ctx context.Context, from *cache.Reflector, err error) {
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			absent()
		} else {
			cache.DefaultWatchErrorHandler(ctx, from, err)
		}
	})); err != nil {
		return fmt.Errorf("watching Policies: %w", err)
	}
	r.workers.Go(func() {
		if cache.WaitForCacheSync(ctx.Done(), events.HasSynced) {
			synced()
		}
	})
	r.workers.Go(func() { r.keepSweeping(ctx) })
	informer.RunWithContext(ctx)
	r.workers.Wait()
	return nil
}

// typed keeps what the ACM reads. A spec that cannot be decoded is empty, which is refused: an error here would hide all Policies.
func typed(o any) (any, error) {
	u, ok := o.(*unstructured.Unstructured)
	if !ok {
		return o, nil
	}
	p := &v1alpha1.Policy{}
	if runtime.DefaultUnstructuredConverter.FromUnstructured(u.Object, p) != nil {
		p = &v1alpha1.Policy{}
	}
	p.Status = v1alpha1.PolicyStatus{LastGood: p.Status.LastGood}
	p.ObjectMeta = metav1.ObjectMeta{Namespace: u.GetNamespace(), Name: u.GetName(), UID: u.GetUID(), Generation: u.GetGeneration(), ResourceVersion: u.GetResourceVersion()}
	return p, nil
}

func (r *Registry) put(ctx context.Context, o any) {
	p := o.(*v1alpha1.Policy)
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.namespaceLocked(p.Namespace)
	if w := n.policies[p.Name]; w != nil {
		if was := w.newest.Load(); was.UID == p.UID {
			if w.newest.Store(p); was.Generation != p.Generation || was.Status.LastGood != p.Status.LastGood && w.state.Load().good == nil {
				w.wake()
			}
			return
		}
		w.end()
	}
	ctx, end := context.WithCancel(ctx)
	w := &worker{namespace: n, end: end}
	w.newest.Store(p)
	w.state.Store(&state{object: p, connection: p.Spec.Connection})
	n.policies[p.Name] = w
	r.workers.Go(func() { w.run(ctx) })
}

func (r *Registry) remove(o any) {
	name, err := cache.DeletionHandlingObjectToName(o)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.namespaces[name.Namespace]; err == nil && n != nil && n.policies[name.Name] != nil {
		n.policies[name.Name].end()
		delete(n.policies, name.Name)
	}
}
