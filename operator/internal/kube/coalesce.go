package kube

import (
	"context"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
)

type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]

// Coalesce returns a watch handler that enqueues an object's requests after a delay, so that a burst of changes causes one reconcile. With
// no delay, each change is enqueued at once.
func Coalesce(delay time.Duration, requests func(client.Object) []reconcile.Request) handler.EventHandler {
	return CoalesceBy(func(client.Object, reconcile.Request) time.Duration { return delay }, requests)
}

// CoalesceBy is Coalesce with a delay for each change.
func CoalesceBy(delay func(client.Object, reconcile.Request) time.Duration, requests func(client.Object) []reconcile.Request) handler.EventHandler {
	add := func(o client.Object, q queue) {
		for _, r := range requests(o) {
			q.AddAfter(r, delay(o, r))
		}
	}
	return handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) {
			priorityQueue, ok := q.(priorityqueue.PriorityQueue[reconcile.Request])
			if !ok || e.IsInInitialList || !leadsToNewPods(e.Object) {
				add(e.Object, q)
				return
			}
			for _, r := range requests(e.Object) {
				priorityQueue.AddWithOpts(priorityqueue.AddOpts{After: delay(e.Object, r), Priority: new(1)}, r)
			}
		},
		UpdateFunc: func(_ context.Context, e event.UpdateEvent, q queue) {
			if !maps.Equal(e.ObjectOld.GetLabels(), e.ObjectNew.GetLabels()) { // it may have left a set or a block
				add(e.ObjectOld, q)
			}
			add(e.ObjectNew, q)
		},
		DeleteFunc:  func(_ context.Context, e event.DeleteEvent, q queue) { add(e.Object, q) },
		GenericFunc: func(_ context.Context, e event.GenericEvent, q queue) { add(e.Object, q) },
	}
}

// DelayForBlock returns perIndex for each index of the PodIndex that the request names, or zero if the cache lacks it.
func DelayForBlock(cached client.Reader, r reconcile.Request, perIndex time.Duration) time.Duration {
	block := &v1alpha1.PodIndex{}
	if cached.Get(context.Background(), r.NamespacedName, block, Shared) != nil {
		return 0
	}
	return time.Duration(len(block.Spec.Indices)) * perIndex
}

// leadsToNewPods reports whether a new object is a step toward new pods. Those get priority: a new set would otherwise queue behind every
// set that rolls, in each controller of the chain.
func leadsToNewPods(o client.Object) bool {
	switch o := o.(type) {
	case *v1alpha1.LiStatefulSet, *v1alpha1.PodIndex:
		return true
	case *v1alpha1.Operation:
		return o.Spec.Type == v1alpha1.ScaleOut
	}
	return false
}

// Request returns the request to reconcile the named object.
func Request(namespace, name string) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: name}}
}
