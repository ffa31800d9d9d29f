package maintenance

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/nodestate"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/model/workload"
)

// searchIdleDisks returns the Nodes that may have a last copy without a running pod. Only the PVs show the disk of a set that was
// scaled in before its guard began, and of a node whose autoscaler has left no sign. One read of them serves all nodes.
func (c *Controller) searchIdleDisks(ctx context.Context) (found []*corev1.Node, err error) {
	cached := &kube.Reads{From: c.deps.Cached}
	nodes := kube.List(ctx, cached, &corev1.NodeList{}).Items
	nodes = slices.DeleteFunc(nodes, func(n corev1.Node) bool { return !nodestate.MayHaveAutoscaler(&n) })
	if len(nodes) == 0 {
		return nil, cached.Err
	}
	cluster, err := c.readStorage(ctx)
	if err != nil {
		return nil, err
	}
	pvcs, err := c.readPVCs(ctx)
	if err != nil {
		return nil, err
	}
	cluster.PVCs = slices.Concat(slices.Collect(maps.Values(pvcs))...)
	cluster.Pods = kube.List(ctx, cached, &corev1.PodList{}, kube.Shared).Items
	index := disks.NewIndex(cluster)
	for i := range nodes {
		annotated, _ := disks.Autoscaled{Node: &nodes[i]}.Annotated(index.On(&nodes[i]))
		if nodestate.LocalDisksOf(annotated).Reason != "" {
			found = append(found, &nodes[i])
		}
	}
	return found, cached.Err
}

// watchForIdleDisks searches at the start, when a guard begins or resumes, and when a pod with a local disk stops. It sends the Nodes to found.
func (c *Controller) watchForIdleDisks(mgr ctrl.Manager, found chan<- event.GenericEvent) error {
	type queue = workqueue.TypedRateLimitingInterface[reconcile.Request]
	everything := kube.Request("", "all")
	// A rollout and a batch of new sets cause many events, so their search waits longer.
	onSet := handler.Funcs{
		CreateFunc: func(_ context.Context, e event.CreateEvent, q queue) {
			if e.IsInInitialList {
				q.AddAfter(everything, coalesceFor)
				return
			}
			q.AddAfter(everything, disksRetry)
		},
		UpdateFunc: func(_ context.Context, _ event.UpdateEvent, q queue) { q.AddAfter(everything, restartTakes) },
	}
	onPod := handler.Funcs{DeleteFunc: func(ctx context.Context, e event.DeleteEvent, q queue) {
		s := &v1alpha1.StatefulPod{}
		if c.deps.Cached.Get(ctx, client.ObjectKeyFromObject(e.Object), s, kube.Shared) == nil && storage.MayLoseData(s) {
			q.AddAfter(everything, disksRetry)
		}
	}}
	onStatefulPod := handler.Funcs{DeleteFunc: func(_ context.Context, e event.DeleteEvent, q queue) {
		if storage.MayLoseData(e.Object.(*v1alpha1.StatefulPod)) {
			q.AddAfter(everything, restartTakes)
		}
	}}
	holdsDrains := func(set *v1alpha1.LiStatefulSet) any { return workload.FactsOf(set).Guard.Holds(v1alpha1.HeldDrains) }
	search := func(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
		if !c.deps.Rights.Allow(ctx, "", kube.PatchNodes) {
			return reconcile.Result{RequeueAfter: disksRetry}, nil
		}
		nodes, err := c.searchIdleDisks(ctx)
		for _, n := range nodes {
			c.idleDisksOn.Store(n.Name, true)
			select {
			case found <- event.GenericEvent{Object: n}:
			case <-ctx.Done():
			}
		}
		return reconcile.Result{}, err
	}
	return builder.ControllerManagedBy(mgr).Named("idle-disks").
		Watches(&v1alpha1.LiStatefulSet{}, onSet, builder.WithPredicates(fieldsChanged(holdsDrains))).
		Watches(&v1alpha1.StatefulPod{}, onStatefulPod).
		Watches(&corev1.Pod{}, onPod).
		Complete(reconcile.Func(search))
}
