package guard

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	plan "assent.dev/assent/operator/internal/plan/guard"
)

const (
	// workers serve different workloads: a reconcile mostly waits for the API server and the ACM.
	workers = 16
	// conflictRetry is when to reconcile again after a write conflict.
	conflictRetry = 50 * time.Millisecond
	// coalesceFor batches the many changes of one rollout. Each reconcile plans all pods, so a large set waits gatherForPod for each pod.
	coalesceFor  = 50 * time.Millisecond
	gatherForPod = 2 * time.Millisecond
	maxGather    = time.Second
)

// Options say what is guarded.
type Options struct {
	// Kinds of workloads. Where two have the same name, the earlier kind is guarded.
	Kinds []schema.GroupVersionKind
	// FindPolicy asks the set's ACM whether it has the set's policy.
	FindPolicy func(context.Context, *v1alpha1.LiStatefulSet) acmrequest.PolicyLookup
}

// Controller reconciles workloads by name.
type Controller struct {
	deps kube.Deps
	Options
	deletions deletions
	churn     churn
}

// New creates the controller.
func New(deps kube.Deps, o Options) *Controller { return &Controller{deps: deps, Options: o} }

// Reconcile updates the stand-in, labels and StatefulPods of one workload. The cache only decides that there is nothing to do.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	in, err := c.readInput(ctx, c.deps.Cached, req.NamespacedName)
	p := plan.Make(in)
	switch {
	case err != nil:
		return reconcile.Result{}, err
	case !in.Workload.Asks(), c.deletions.hasUnreported(req.NamespacedName):
		// These need live reads even if the plan is idle.
	case p.Idle(), p.OnlyWaits && c.allLabeled(ctx, in.Workload):
		return reconcile.Result{RequeueAfter: withOwnerPoll(in, p.Again)}, nil
	}
	again, err := c.reconcileLive(ctx, req, in.Set)
	switch {
	case apierrors.IsAlreadyExists(err):
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	case err != nil:
		return kube.ResultOf(err, conflictRetry)
	}
	return reconcile.Result{RequeueAfter: withOwnerPoll(in, again)}, nil
}

// reconcileLive plans on live reads, writes the plan, and returns when to reconcile again. If the API server rejects a write, it
// records the rejection in the stand-in, or else in an Event.
func (c *Controller) reconcileLive(ctx context.Context, req reconcile.Request, cached *v1alpha1.LiStatefulSet) (time.Duration, error) {
	in, err := c.readLiveInput(ctx, req.NamespacedName)
	if err != nil {
		return 0, err
	}
	if awaitsDeleteEvent(cached, in) {
		return conflictRetry, nil
	}
	c.reportDeletions(ctx, req.NamespacedName, in)
	p := plan.Make(in)
	err = c.applyPlan(ctx, in, p)
	if in.Set == nil && p.StandIn != nil && (apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)) {
		in.Refused = err.Error()
		p = plan.Make(in)
		err = c.applyPlan(ctx, in, p)
	}
	if !kube.IsRefused(err) || kube.IsNamespaceTerminating(err) || !in.Workload.Asks() {
		return p.Again, err
	}
	in.PodsRefused = plan.Refusal(p, err.Error())
	if p.StandIn != nil || p.NotGuarded != "" { // there is no stand-in that could show it
		event.Emit(c.deps.Events, in.Workload.Edited(), event.ReasonGuardIncomplete, in.PodsRefused)
		return 0, err
	}
	p = plan.Make(in)
	if p.StandIn == nil {
		return p.Again, nil
	}
	return p.Again, c.writeStandIn(ctx, in, p.StandIn)
}

// Requests returns the workload that a change of the object concerns.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	name := o.GetLabels()[v1alpha1.LabelSet]
	concerned := o.GetLabels()[v1alpha1.LabelGuard] != ""
	switch o := o.(type) {
	case *unstructured.Unstructured:
		name = o.GetName()
		concerned = true
	case *v1alpha1.LiStatefulSet:
		name = o.Name
		concerned = o.StandsIn()
	}
	if !concerned || name == "" {
		return nil
	}
	return []reconcile.Request{kube.Request(o.GetNamespace(), name)}
}

// gatherFor returns how long changes are batched before a reconcile: longer for a large set, and in a namespace that churns.
func (c *Controller) gatherFor(o client.Object, r reconcile.Request) time.Duration {
	least := c.churn.gatherFor(o.GetNamespace(), c.deps.Clock.Now())
	set := &v1alpha1.LiStatefulSet{}
	if c.deps.Cached.Get(context.Background(), r.NamespacedName, set, kube.Shared) != nil {
		return least
	}
	return max(least, min(time.Duration(set.Status.Replicas)*gatherForPod, maxGather))
}

// SetupWithManager starts the watches. A stand-in's status changes after its PodIndexes do, so those need no watch.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	gathered := kube.CoalesceBy(c.gatherFor, c.Requests)
	gone := handler.Funcs{DeleteFunc: c.noteDeleted}
	b := builder.ControllerManagedBy(mgr).Named("guard").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.LiStatefulSet{}, gathered).Watches(&v1alpha1.LiStatefulSet{}, gone).
		Watches(&v1alpha1.StatefulPod{}, gathered).
		Watches(&corev1.Pod{}, gathered).
		Watches(&corev1.PersistentVolumeClaim{}, gathered)
	for _, kind := range c.Kinds {
		b = b.Watches(kube.OfKind(kind), gathered).Watches(kube.OfKind(kind), gone)
	}
	return c.watchPolicies(b).WatchesRawSource(source.Func(c.followSuspension)).Complete(c)
}
