package podindex

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/spodstate"
	plan "assent.dev/assent/operator/internal/plan/podindex"
)

const (
	// statusInterval is the least time between two writes of one PodIndex's status that are not urgent.
	statusInterval = time.Second
	// conflictRetry is when to reconcile again after a write conflict.
	conflictRetry = 50 * time.Millisecond
	// takenRetry is when to reconcile again while an object of an earlier set has a name that is needed.
	takenRetry = time.Second
	// scaleInRetry is when to check again whether another block's scale-in has ended.
	scaleInRetry = time.Second
	// busyRetry is when to check again whether a block may lock its set.
	busyRetry = 200 * time.Millisecond
	// workers serve different blocks: a reconcile with live reads mostly waits.
	workers = 8
	// coalesceFor gathers changes of StatefulPods, which rarely need an Operation.
	coalesceFor = 100 * time.Millisecond
	// gatherForIndex is the delay for each index of the block, for a change that only affects a count.
	gatherForIndex = 20 * time.Millisecond
	// progressForIndex is the same for an Operation that is under way. It is a second for a full block.
	progressForIndex = 4 * time.Millisecond
)

// Controller reconciles PodIndexes.
type Controller struct {
	deps    kube.Deps
	limiter *kube.RateLimiter
	// created only saves live reads of a block. Losing it never leads to a second Operation.
	created *kube.Written[*v1alpha1.Operation]
	// reserving holds the sets of which a block is being reconciled on live reads of the whole set.
	reserving sync.Map
}

// New creates the controller. Every field of deps is needed but Session and Approvals.
func New(deps kube.Deps) *Controller {
	return &Controller{deps: deps, limiter: kube.NewRateLimiter(deps.Clock, statusInterval), created: kube.NewWritten[*v1alpha1.Operation](deps.Clock)}
}

// Reconcile updates the reservations and the Operations of one block.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	in, ok, err := c.readInput(ctx, c.deps.Cached, req.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	// What another PodIndex of this name has created is of no use anymore.
	c.created.ForgetIf(func(o *v1alpha1.Operation) bool {
		return o.Namespace == req.Namespace && o.Spec.PodIndex == req.Name && (!ok || !kube.Owned(o, in.Index.UID))
	})
	if !ok {
		c.limiter.Forget(req.NamespacedName)
		return reconcile.Result{}, nil
	}
	cached := len(in.Operations)
	in.Operations, err = kube.WithOwn(ctx, c.deps.Live, c.created, in.Operations, func(o *v1alpha1.Operation) bool { return kube.Owned(o, in.Index.UID) })
	if err != nil {
		return reconcile.Result{}, err
	}
	p := plan.Make(in)
	cacheLacksCreated := len(in.Operations) > cached
	if len(p.Reserved)+len(p.Expired)+len(p.Ownerless)+len(p.Missing) > 0 {
		// Two blocks of a set must not reserve a scale-in at the same time. A block that depends on no other need not wait.
		locksSet := plan.NeedsWholeSet(in)
		if locksSet {
			set := req.Namespace + "/" + in.Index.Spec.Set
			if _, busy := c.reserving.LoadOrStore(set, true); busy {
				return reconcile.Result{RequeueAfter: busyRetry}, nil
			}
			defer c.reserving.Delete(set)
		}
		in, ok, err = c.readInput(ctx, c.deps.Live, req.NamespacedName)
		if err != nil || !ok {
			return reconcile.Result{}, err
		}
		if plan.NeedsWholeSet(in) && !locksSet { // the cache is behind
			return reconcile.Result{RequeueAfter: busyRetry}, nil
		}
		p = plan.Make(in)
	}
	wait, err := c.applyPlan(ctx, in, p)
	if apierrors.IsAlreadyExists(err) {
		event.NameTaken(c.deps.Events, in.Index, err.Error())
		return reconcile.Result{RequeueAfter: takenRetry}, nil
	}
	if err != nil {
		return kube.ResultOf(err, conflictRetry)
	}
	if p.WaitsForScaleIn {
		wait = kube.Sooner(wait, scaleInRetry)
	}
	if cacheLacksCreated { // such an Operation may have been deleted already, and then no further event comes
		wait = kube.Sooner(wait, kube.Trusted)
	}
	return reconcile.Result{RequeueAfter: kube.Sooner(wait, p.RequeueAt.Sub(in.Now))}, nil
}

// Requests returns the blocks that a change of the object concerns. A PodIndex also concerns the block below it, whose
// scale-in may have waited for this one's.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	switch o := o.(type) {
	case *v1alpha1.PodIndex:
		requests := []reconcile.Request{kube.Request(o.Namespace, o.Name)}
		if b := o.Spec.Block; b > 0 {
			requests = append(requests, kube.Request(o.Namespace, v1alpha1.PodIndexName(o.Spec.Set, b-1)))
		}
		return requests
	case *v1alpha1.Operation:
		return []reconcile.Request{kube.Request(o.Namespace, o.Spec.PodIndex)}
	case *v1alpha1.StatefulPod:
		return []reconcile.Request{kube.Request(o.Namespace, v1alpha1.PodIndexName(o.Spec.Set, o.Spec.Index/v1alpha1.BlockSize))}
	}
	return nil
}

// gatherStatefulPod returns how long a change is batched. That of a StatefulPod with an open grant, or of an available one, only changes a
// count, so it waits for the others of its block.
func (c *Controller) gatherStatefulPod(o client.Object, r reconcile.Request) time.Duration {
	s := o.(*v1alpha1.StatefulPod)
	if !spodstate.HasOpenGrant(s) && !s.Status.Available {
		return coalesceFor
	}
	return max(coalesceFor, kube.DelayForBlock(c.deps.Cached, r, gatherForIndex))
}

// gatherOperation returns how long a change is batched. The end of an Operation frees its indices, so only its progress waits.
func (c *Controller) gatherOperation(o client.Object, r reconcile.Request) time.Duration {
	if o.(*v1alpha1.Operation).Ended() {
		return 0
	}
	return kube.DelayForBlock(c.deps.Cached, r, progressForIndex)
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	return builder.ControllerManagedBy(mgr).Named("podindex").
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.PodIndex{}, kube.Coalesce(0, c.Requests)).
		Watches(&v1alpha1.Operation{}, kube.CoalesceBy(c.gatherOperation, c.Requests)).
		Watches(&v1alpha1.StatefulPod{}, kube.CoalesceBy(c.gatherStatefulPod, c.Requests)).
		Complete(c)
}
