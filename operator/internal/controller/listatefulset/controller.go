package listatefulset

import (
	"context"
	"fmt"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/listatefulset"
)

const (
	// statusInterval is the least time between two writes of one set's status that are not urgent.
	statusInterval = time.Second
	// conflictRetry is when to reconcile again after a write conflict.
	conflictRetry = 100 * time.Millisecond
	// takenRetry is when to reconcile again while an object of an earlier set has a name that this set needs.
	takenRetry = time.Second
	// refusedRetry is when to retry a write that the API server has rejected.
	refusedRetry = time.Minute
	// workers serve different sets: a reconcile with live reads mostly waits.
	workers = 8
	// fieldServiceName is the cache's index of the sets by the names of the Services that they need.
	fieldServiceName = "serviceName"
)

// Controller reconciles LiStatefulSets.
type Controller struct {
	deps    kube.Deps
	limiter *kube.RateLimiter
	// states holds a *setState for each set.
	states sync.Map
}

// New creates the controller. Every field of deps is needed but Session and Approvals.
func New(deps kube.Deps) *Controller {
	return &Controller{deps: deps, limiter: kube.NewRateLimiter(deps.Clock, statusInterval)}
}

// Reconcile updates the objects and the status of one set.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	state := c.stateOf(req.NamespacedName)
	in, selection, ok, err := c.readInput(ctx, c.deps.Cached, 1, req.NamespacedName, &state.blocks)
	if err != nil {
		return reconcile.Result{}, err
	}
	if !ok {
		c.forgetSet(req.NamespacedName)
		return reconcile.Result{}, c.deleteLeftoverPDB(ctx, req.NamespacedName)
	}
	state.pods.Store(int64(max(in.StatefulPodCount(), workload.Replicas(in.Set))))
	p := plan.Make(in)
	state.blocks.Keep(selection, p.IdleBlocks, nil)
	if needsLiveReads(p) { // the live read includes the idle blocks
		in, _, ok, err = c.readInput(ctx, c.deps.Live, c.deps.Parallel, req.NamespacedName, &kube.Blocks[*plan.Block]{})
		if err != nil || !ok {
			return reconcile.Result{}, err
		}
		p = plan.Make(in)
	}
	if p.Stale {
		return reconcile.Result{}, nil // the watch brings the newer set
	}
	var again time.Duration
	err = c.adoptOrphans(ctx, p.Adoption)
	if err == nil && !p.Adoption.Empty() {
		return reconcile.Result{RequeueAfter: conflictRetry}, nil // the next reconcile plans with the adopted objects
	}
	if err == nil {
		err = c.applyPlan(ctx, in, p)
	}
	switch {
	case isRejection(err):
		in.Refused = fmt.Sprintf("the API server refuses: %v", err)
		again = refusedRetry
	case apierrors.IsAlreadyExists(err):
		event.NameTaken(c.deps.Events, in.Set, err.Error())
		in.Taken = err.Error()
		again = takenRetry
	case err != nil:
		return kube.ResultOf(err, conflictRetry)
	}
	if again > 0 {
		p = plan.Make(in)
	}
	wait, err := c.writeStatus(ctx, in.Set, p)
	if err != nil {
		return kube.ResultOf(err, conflictRetry)
	}
	return reconcile.Result{RequeueAfter: kube.Sooner(again, kube.Sooner(wait, p.RequeueAt.Sub(in.Now)))}, nil
}

// isRejection reports whether the API server has rejected a write, so that a retry helps only after a person's fix or after some time.
// Internal errors count too, since a webhook that does not answer causes one.
func isRejection(err error) bool {
	return !kube.IsNamespaceTerminating(err) &&
		(kube.IsRefused(err) || apierrors.IsRequestEntityTooLargeError(err) || apierrors.IsInternalError(err))
}

// Requests returns the set that a change of the object concerns. It also marks the object's block as changed.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	var set string
	switch o := o.(type) {
	case *v1alpha1.LiStatefulSet:
		set = o.Name
	case *v1alpha1.Revision:
		set = o.Spec.Set
	case *v1alpha1.PodIndex:
		set = o.Spec.Set
	case *v1alpha1.Operation:
		set = o.Spec.Set
	case *v1alpha1.StatefulPod:
		set = o.Spec.Set
	case *corev1.Pod, *corev1.Service, *corev1.PersistentVolumeClaim, *policyv1.PodDisruptionBudget:
		set = o.GetLabels()[v1alpha1.LabelSet]
	}
	if set == "" {
		return nil
	}
	request := kube.Request(o.GetNamespace(), set)
	c.stateOf(request.NamespacedName).blocks.Changed(o)
	return []reconcile.Request{request}
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	serviceNames := func(o client.Object) []string { return plan.ServiceNames(o.(*v1alpha1.LiStatefulSet)) }
	if err := mgr.GetFieldIndexer().IndexField(context.Background(), &v1alpha1.LiStatefulSet{}, fieldServiceName, serviceNames); err != nil {
		return fmt.Errorf("indexing the sets by their Services: %w", err)
	}
	gathered := kube.CoalesceBy(c.gatherFor, c.Requests)
	return builder.ControllerManagedBy(mgr).Named("listatefulset").
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		For(&v1alpha1.LiStatefulSet{}, builder.WithPredicates(predicate.Or(predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}))).
		// This includes the controller's own status writes: a reconcile on a cache without the last one may have found nothing to write.
		Watches(&v1alpha1.LiStatefulSet{}, gathered).
		Watches(&v1alpha1.LiStatefulSet{}, handler.EnqueueRequestsFromMapFunc(c.requestsForSiblings), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.Revision{}, gathered).
		Watches(&v1alpha1.PodIndex{}, gathered).
		Watches(&v1alpha1.Operation{}, gathered).
		Watches(&v1alpha1.StatefulPod{}, gathered).
		Watches(&corev1.Service{}, gathered).
		Watches(&corev1.Service{}, handler.EnqueueRequestsFromMapFunc(c.requestsForServiceName)).
		Watches(&corev1.PersistentVolumeClaim{}, gathered).
		Watches(&policyv1.PodDisruptionBudget{}, handler.EnqueueRequestsFromMapFunc(c.requestsForPDB), builder.WithPredicates(notOnlyStatus)).
		Watches(&corev1.Pod{}, gathered, builder.WithPredicates(predicate.Or[client.Object](readyChanged, relabeled, observedPod))).
		Complete(c)
}

// requestsForSiblings returns the other sets of the application, which have to agree with this one.
func (c *Controller) requestsForSiblings(ctx context.Context, o client.Object) []reconcile.Request {
	set, ok := o.(*v1alpha1.LiStatefulSet)
	if !ok {
		return nil
	}
	var requests []reconcile.Request
	for _, s := range kube.SetsOf(ctx, &kube.Reads{From: c.deps.Cached, Namespace: set.Namespace}, set.ApplicationName()) {
		if s.Name != set.Name {
			requests = append(requests, c.Requests(&s)...)
		}
	}
	return requests
}

// requestsForServiceName returns the sets that need the name of a Service which is not theirs.
func (c *Controller) requestsForServiceName(ctx context.Context, o client.Object) []reconcile.Request {
	var requests []reconcile.Request
	reads := &kube.Reads{From: c.deps.Cached, Namespace: o.GetNamespace()}
	for _, s := range kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}, client.MatchingFields{fieldServiceName: o.GetName()}).Items {
		if s.Name != o.GetLabels()[v1alpha1.LabelSet] {
			requests = append(requests, c.Requests(&s)...)
		}
	}
	return requests
}

// requestsForPDB returns the sets whose pods a PDB may select: the set that owns it, or else all sets of the namespace.
func (c *Controller) requestsForPDB(ctx context.Context, o client.Object) []reconcile.Request {
	if own := c.Requests(o); own != nil {
		return own
	}
	var requests []reconcile.Request
	reads := &kube.Reads{From: c.deps.Cached, Namespace: o.GetNamespace()} // after an error, each set's next reconcile reads all PDBs
	for _, s := range kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}).Items {
		requests = append(requests, c.Requests(&s)...)
	}
	return requests
}
