package turn

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	plan "assent.dev/assent/operator/internal/plan/turn"
)

const (
	fieldOwner = client.FieldOwner("assent-turn")
	// Each reconcile reads every application on a node that is being emptied. So changes are batched for gatherForPod for each of
	// their pods, and for coalesceFor at least.
	coalesceFor  = 100 * time.Millisecond
	gatherForPod = 200 * time.Microsecond
	// resyncEvery is when to reconcile again while the plan depends on the time, and conflictRetry when to do so after a write conflict.
	resyncEvery   = 3 * time.Second
	conflictRetry = 50 * time.Millisecond
)

var clusterRequest = []reconcile.Request{kube.Request("", "nodes")}

// Controller keeps the turns.
type Controller struct {
	deps     kube.Deps
	drainers draining.Drainers
	// applications are those that the last plan concerned.
	applications atomic.Pointer[map[types.NamespacedName]bool]
	// pods is the number of StatefulPods that the last reconcile read.
	pods  atomic.Int64
	tally tally
}

// New creates the controller. It needs deps.NoTurns, and no Session.
func New(deps kube.Deps, drainers draining.Drainers) *Controller {
	c := &Controller{deps: deps, drainers: drainers, tally: tally{deps: deps}}
	c.applications.Store(&map[types.NamespacedName]bool{})
	return c
}

// Reconcile updates the turns of all nodes.
func (c *Controller) Reconcile(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
	in, err := c.readInput(ctx)
	if err != nil {
		return reconcile.Result{}, err
	}
	c.pods.Store(int64(len(in.StatefulPods)))
	p := plan.Make(in)
	c.applications.Store(&p.Applications)
	if len(p.Writes) > 0 && !c.deps.Rights.Allow(ctx, "", kube.PatchNodes) {
		c.deps.NoTurns.Store(true)
		return reconcile.Result{RequeueAfter: kube.RightsTTL}, nil
	}
	err = c.writeTurns(ctx, p.Writes)
	if err := c.tally.updateMetrics(ctx, p.Leaving, in.Now); err != nil { // no node waits for a metric
		log.FromContext(ctx).Error(err, "a pod that was taken by force may not be counted")
	}
	switch {
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	case kube.IsRefused(err):
		// Some managed clusters let nobody edit a Node, and drains must end there too. One such Node is enough, since an order with a gap is useless.
		if !c.deps.NoTurns.Swap(true) {
			log.FromContext(ctx).Error(err, "cannot annotate a Node; the order of nodes and the drainers' deadlines are off for the whole cluster until that works")
		}
		return reconcile.Result{RequeueAfter: 10 * resyncEvery}, nil
	case err != nil || !p.NeedsRequeue:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: resyncEvery}, nil
}

// writeTurns stores each turn if its Node is still as it was read, and stops at the first that fails.
func (c *Controller) writeTurns(ctx context.Context, writes []plan.Write) error {
	for _, w := range writes {
		next := w.Node.DeepCopy()
		delete(next.Annotations, v1alpha1.AnnotationTurn)
		if w.Turn != nil {
			text, err := json.Marshal(w.Turn)
			if err != nil {
				return err
			}
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationTurn, string(text))
		}
		if err := c.deps.Writer.Patch(ctx, next, client.MergeFromWithOptions(w.Node, client.MergeFromWithOptimisticLock{}), fieldOwner); err != nil {
			return fmt.Errorf("writing the turn of node %s: %w", w.Node.Name, err)
		}
		c.deps.NoTurns.Store(false)
	}
	return nil
}

// Requests returns the controller's only request, if the object may concern a node that is being emptied.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	concerned := *c.applications.Load()
	switch o := o.(type) {
	case *corev1.Node:
		if plan.HasMarkOrTurn(o) {
			return clusterRequest
		}
	case *v1alpha1.PodIndex:
		if slices.ContainsFunc(o.Spec.Maintenance, func(m v1alpha1.MaintenanceWish) bool { return m.Emptied }) {
			return clusterRequest
		}
	case *v1alpha1.Operation, *v1alpha1.StatefulPod, *corev1.Pod:
	default:
		return nil
	}
	if concerned[applicationOf(o)] {
		return clusterRequest
	}
	return nil
}

// gatherFor returns how long a change is batched. A Node without a turn may begin a drain, so it does not wait longer in a large cluster.
// The changes of other Nodes are mostly the operator's own writes, several for each node that is emptied.
func (c *Controller) gatherFor(o client.Object, _ reconcile.Request) time.Duration {
	if node, isNode := o.(*corev1.Node); isNode && !metav1.HasAnnotation(node.ObjectMeta, v1alpha1.AnnotationTurn) {
		return coalesceFor
	}
	return min(max(coalesceFor, time.Duration(c.pods.Load())*gatherForPod), resyncEvery)
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	b := ctrl.NewControllerManagedBy(mgr).Named("turn")
	for _, kind := range []client.Object{&corev1.Node{}, &v1alpha1.PodIndex{}, &v1alpha1.Operation{}, &v1alpha1.StatefulPod{}, &corev1.Pod{}} {
		b = b.Watches(kind, kube.CoalesceBy(c.gatherFor, c.Requests))
	}
	return b.Complete(c)
}
