// Package surge scales a Cluster of CloudNativePG to two instances for the drain of its only one, and back.
package surge

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/surge"
)

const (
	workers = 4
	// activePoll is how often the Cluster is read during a drain, since nothing watches it. idlePoll is how often the rights are checked.
	activePoll = 2 * time.Second
	idlePoll   = time.Minute
	// conflictRetry is when to reconcile again after a write conflict.
	conflictRetry = 100 * time.Millisecond
)

// Asker returns the policy's reason against the drain of a pod. Its code is empty if there is none.
type Asker func(ctx context.Context, set *v1alpha1.LiStatefulSet, pod string) v1alpha1.Reason

// Controller reconciles sets by name, also after their guard has ended.
type Controller struct {
	deps       kube.Deps
	ask        Asker
	namespaces []string
	// mayHaveRecord has the sets for which a PVC may have a record. Any other set without a drain costs no request.
	mayHaveRecord sync.Map
}

// New creates the controller for some namespaces, or for all if there are none.
func New(deps kube.Deps, ask Asker, namespaces ...string) *Controller {
	if len(namespaces) == 0 {
		namespaces = []string{metav1.NamespaceAll}
	}
	return &Controller{deps: deps, ask: ask, namespaces: namespaces}
}

// Reconcile takes one step.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if c.deps.Suspension.State().Suspended {
		return reconcile.Result{RequeueAfter: idlePoll}, nil
	}
	in, err := c.readInput(ctx, req.NamespacedName)
	if err != nil {
		return reconcile.Result{}, err
	}
	p := plan.Make(in)
	if p.AskAbout != "" {
		in.Objection = new(c.ask(ctx, in.Set, p.AskAbout))
		p = plan.Make(in)
	}
	if p.Record != nil {
		c.mayHaveRecord.Store(req.NamespacedName, true)
	}
	if err := c.applyPlan(ctx, in, p); err != nil {
		return kube.ResultOf(err, conflictRetry)
	}
	switch {
	case in.Recorded != nil, in.Cluster != nil:
		return reconcile.Result{RequeueAfter: activePoll}, nil
	case draining.Surges(in.Set):
		return reconcile.Result{RequeueAfter: idlePoll}, nil
	}
	return reconcile.Result{}, nil
}

func (c *Controller) applyPlan(ctx context.Context, in plan.Input, p plan.Plan) error {
	if err := c.writeHold(ctx, in.Set, p.Hold); err != nil {
		return fmt.Errorf("writing the stand-in: %w", err)
	}
	if p.Record != nil {
		patch := client.MergeFromWithOptions(p.Record.From, client.MergeFromWithOptimisticLock{})
		if err := c.deps.Writer.Patch(ctx, p.Record.To, patch); err != nil {
			return fmt.Errorf("annotating PVC %s: %w", p.Record.To.Name, err)
		}
	}
	if p.Instances > 0 {
		if err := c.scale(ctx, in.Cluster, p.Instances); err != nil {
			return fmt.Errorf("scaling Cluster %s: %w", in.Cluster.Name, err)
		}
	}
	for _, o := range p.Delete {
		log.FromContext(ctx).Info("deleting a part of a stuck second instance", "kind", fmt.Sprintf("%T", o), "name", o.GetName())
		// By default a Job leaves its Pods behind.
		err := c.deps.Writer.Delete(ctx, o.(client.Object), client.Preconditions{UID: new(o.GetUID())}, client.PropagationPolicy(metav1.DeletePropagationBackground))
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("deleting %s: %w", o.GetName(), err)
		}
	}
	return nil
}

func (c *Controller) writeHold(ctx context.Context, set *v1alpha1.LiStatefulSet, hold v1alpha1.Reason) error {
	if set == nil || draining.SurgeHold(set) == hold {
		return nil
	}
	set = set.DeepCopy()
	delete(set.Annotations, v1alpha1.AnnotationSurge)
	if hold.Code != "" {
		text, err := json.Marshal(hold)
		if err != nil {
			return err
		}
		metav1.SetMetaDataAnnotation(&set.ObjectMeta, v1alpha1.AnnotationSurge, string(text))
	}
	kube.Untrack(set)
	return c.deps.Writer.Update(ctx, set)
}

// scale fails if the Cluster has changed since it was read, as by the start of a switchover.
func (c *Controller) scale(ctx context.Context, cluster *plan.Cluster, instances int32) error {
	log.FromContext(ctx).Info("scaling a Cluster for a drain", "cluster", cluster.Name, "instances", instances)
	o := kube.OfKind(plan.ClusterKind)
	o.SetNamespace(cluster.Namespace)
	o.SetName(cluster.Name)
	patch := fmt.Appendf(nil, `{"metadata":{"resourceVersion":%q},"spec":{"replicas":%d}}`, cluster.ResourceVersion, instances)
	return c.deps.Writer.SubResource("scale").Patch(ctx, o, client.RawPatch(types.MergePatchType, patch), client.FieldOwner(plan.FieldManager))
}

// Requests returns a stand-in that has the option or a hold. Its status changes when a drain begins.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	set, isSet := o.(*v1alpha1.LiStatefulSet)
	if !isSet || workload.Of(set).Creates() {
		return nil
	}
	if !draining.ConsentsToSurge(set) && !metav1.HasAnnotation(set.ObjectMeta, v1alpha1.AnnotationSurge) {
		return nil
	}
	return []reconcile.Request{kube.Request(set.Namespace, set.Name)}
}

// SetupWithManager starts the watch, and the search for records.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	requests := func(_ context.Context, o client.Object) []reconcile.Request { return c.Requests(o) }
	return builder.ControllerManagedBy(mgr).Named("surge").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.LiStatefulSet{}, handler.EnqueueRequestsFromMapFunc(requests)).
		WatchesRawSource(source.Func(c.findRecords)).Complete(c)
}
