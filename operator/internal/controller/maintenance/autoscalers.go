package maintenance

import (
	"context"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/disks"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/nodestate"
)

const (
	// restartTakes lets most restarts pass without a read of all PVs. Karpenter checks its choice of a node again after 15 seconds.
	restartTakes = 3 * time.Second
	// disksRetry is when to judge a disk without a pod again.
	disksRetry = 30 * time.Second
)

// keepFromAutoscaler gives a Node its autoscaler's annotation while it has a last copy that no running pod holds.
func (c *Controller) keepFromAutoscaler(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	again := reconcile.Result{RequeueAfter: disksRetry}
	view := disks.Autoscaled{Node: &corev1.Node{}}
	exists, err := kube.Get(ctx, c.deps.Cached, req.NamespacedName, view.Node, kube.Shared)
	if err != nil || !exists {
		return reconcile.Result{}, err
	}
	_, hasIdleDisk := c.idleDisksOn.Load(req.Name)
	if !hasIdleDisk && !disks.IsAutoscaled(view.Node) {
		return reconcile.Result{}, nil
	}
	if !c.deps.Rights.Allow(ctx, "", kube.PatchNodes) {
		return again, nil
	}
	found, err := c.readAutoscaled(ctx, &view, hasIdleDisk)
	if err != nil {
		return reconcile.Result{}, err
	}
	next, isWatched := view.Annotated(found)
	if !maps.Equal(next.Annotations, view.Node.Annotations) {
		err = c.deps.Writer.Patch(ctx, next, client.MergeFromWithOptions(view.Node, client.MergeFromWithOptimisticLock{}), fieldOwner)
	}
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	case err != nil:
		return reconcile.Result{}, fmt.Errorf("recording the local disks of node %s: %w", req.Name, err)
	}
	c.idleDisksOn.Delete(req.Name)
	if isWatched {
		return again, nil
	}
	return reconcile.Result{}, nil
}

// readAutoscaled adds the node's pods to the view, and returns its disks if they are needed.
func (c *Controller) readAutoscaled(ctx context.Context, view *disks.Autoscaled, hasIdleDisk bool) ([]disks.Disk, error) {
	cached := &kube.Reads{From: c.deps.Cached}
	view.Pods = kube.List(ctx, cached, &corev1.PodList{}, kube.AboutNode(view.Node.Name), kube.Shared).Items
	view.Sets = kube.List(ctx, cached, &v1alpha1.LiStatefulSetList{}, kube.Shared).Items
	if cached.Err != nil {
		return nil, cached.Err
	}
	var err error
	view.StatefulPods, err = c.statefulPodsOn(ctx, view.Node.Name)
	if err != nil || (!hasIdleDisk && !view.NeedsDisks()) {
		return nil, err
	}
	return c.readDisks(ctx, c.deps.Live, view.Node)
}

// watchAutoscaledNodes starts a queue of its own, so that reading all PVs never delays the answer to a mark.
func (c *Controller) watchAutoscaledNodes(mgr ctrl.Manager) error {
	gathered := kube.Coalesce(restartTakes, func(o client.Object) []reconcile.Request {
		switch o := o.(type) {
		case *v1alpha1.StatefulPod:
			return c.nodeRequest(o.Status.Node)
		case *corev1.Pod:
			return c.nodeRequest(o.Spec.NodeName)
		}
		return c.nodeRequest(o.GetName())
	})
	autoscalerFields := func(n *corev1.Node) any {
		return []bool{nodestate.IsKarpenters(n), nodestate.IsUnneeded(n), nodestate.IsKeptFromAutoscaler(n)}
	}
	found := make(chan event.GenericEvent)
	if err := c.watchForIdleDisks(mgr, found); err != nil {
		return err
	}
	return builder.ControllerManagedBy(mgr).Named("autoscalers").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.StatefulPod{}, gathered, builder.WithPredicates(fieldsChanged(statefulPodFields))).
		Watches(&corev1.Pod{}, gathered, builder.WithPredicates(fieldsChanged(podFields))).
		Watches(&corev1.Node{}, gathered, builder.WithPredicates(fieldsChanged(autoscalerFields))).
		WatchesRawSource(source.Channel(found, &handler.EnqueueRequestForObject{})).
		Complete(reconcile.Func(c.keepFromAutoscaler))
}
