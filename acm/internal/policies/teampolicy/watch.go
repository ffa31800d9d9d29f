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

// Synced returns a channel that is closed once the names of all Policies are known, or it is known that the ACM can read none. Until then
// a bundle could answer in place of the Policy of its name.
func (r *Registry) Synced() <-chan struct{} { return r.synced }

// paged makes client-go list in pages: a proxy may hold a streamed list back.
type paged struct{}

// IsWatchListSemanticsUnSupported returns true, which turns off client-go's streamed lists.
func (paged) IsWatchListSemanticsUnSupported() bool { return true }

// Run watches the Policies and keeps them loaded, until ctx ends.
func (r *Registry) Run(ctx context.Context) error {
	all := r.o.Dynamic.Resource(v1alpha1.GroupVersion.WithResource("policies"))
	synced := sync.OnceFunc(func() { close(r.synced) })
	informer := cache.NewSharedInformer(cache.ToListWatcherWithWatchListSemantics(&cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			// An informer first lists at resourceVersion 0, which the API server may answer from a cache of any age. That could
			// lack a Policy, or its last good rules.
			o.ResourceVersion = ""
			return all.List(ctx, o)
		},
		WatchFuncWithContext: all.Watch,
	}, paged{}), &unstructured.Unstructured{}, 0)
	onCRDUnavailable := sync.OnceFunc(func() {
		r.o.Log.Info("only bundles decide, since the CRD Policy is absent or may not be listed; apply config/crd and config/rbac")
		synced()
	})
	events, err := informer.AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { r.onPolicyChanged(ctx, o) }, UpdateFunc: func(_, o any) { r.onPolicyChanged(ctx, o) }, DeleteFunc: r.onPolicyDeleted,
	})
	onWatchError := func(ctx context.Context, from *cache.Reflector, err error) {
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			onCRDUnavailable()
		} else {
			cache.DefaultWatchErrorHandler(ctx, from, err)
		}
	}
	if err := errors.Join(err, informer.SetTransform(toPolicy), informer.SetWatchErrorHandlerWithContext(onWatchError)); err != nil {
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

// toPolicy converts an object of the informer into a Policy with only the fields that the ACM reads. A spec that cannot be decoded
// becomes empty, and is refused later: an error here would hide all Policies.
func toPolicy(o any) (any, error) {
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

// onPolicyChanged passes a new version of a Policy to its worker. It starts a worker for a new or recreated Policy.
func (r *Registry) onPolicyChanged(ctx context.Context, o any) {
	p := o.(*v1alpha1.Policy)
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.namespaceLocked(p.Namespace)
	if w := n.policies[p.Name]; w != nil {
		was := w.newest.Load()
		if was.UID == p.UID {
			w.newest.Store(p)
			canRestore := was.Status.LastGood != p.Status.LastGood && w.state.Load().good == nil
			if was.Generation != p.Generation || canRestore {
				w.reloadNow()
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
	r.workers.Go(func() { w.keepLoaded(ctx) })
}

// onPolicyDeleted stops the worker of a deleted Policy.
func (r *Registry) onPolicyDeleted(o any) {
	name, err := cache.DeletionHandlingObjectToName(o)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.namespaces[name.Namespace]; err == nil && n != nil && n.policies[name.Name] != nil {
		n.policies[name.Name].end()
		delete(n.policies, name.Name)
	}
}
