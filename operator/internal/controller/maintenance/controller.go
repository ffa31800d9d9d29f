package maintenance

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
)

// +kubebuilder:rbac:groups="",resources=nodes,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch
// +kubebuilder:rbac:groups=assent.dev,resources=podindices,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=assent.dev,resources=statefulpods,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=assent.dev,resources=operations;revisions,verbs=get;list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

const (
	// conflictRetry is when to look again after somebody else wrote first.
	conflictRetry = 50 * time.Millisecond
	// openRetry is when to look again at a Node whose answer is not its last.
	openRetry = 10 * time.Second
	// coalesceFor gathers changes: a node that is marked or lost concerns all its pods.
	coalesceFor = 100 * time.Millisecond
	// workers serve different blocks and Nodes: a zone that is marked concerns every set at once.
	workers = 8
)

// Options say what the controller may see.
type Options struct {
	// Nodes may be read and annotated. Otherwise, because a role for one namespace cannot grant that, only evictions are heard,
	// and nothing is known of any node.
	Nodes bool
	// Namespace is the only one that is looked at; empty for all.
	Namespace string
	Drainers  plan.Drainers
}

// Controller keeps the maintenance requests of blocks and the answers of Nodes.
type Controller struct {
	deps kube.Deps
	Options
	// indexed: the caches find by node.
	indexed bool
}

// New makes the controller. Every field of deps is needed but Session and Approvals.
func New(deps kube.Deps, o Options) *Controller { return &Controller{deps: deps, Options: o} }

// Reconcile updates a block's maintenance requests, or a Node's answer. A key with a namespace names a block.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var wait time.Duration
	var err error
	if req.Namespace == "" {
		wait, err = c.answer(ctx, req.Name)
	} else {
		wait, err = c.reconcileBlock(ctx, req.NamespacedName)
	}
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	}
	return reconcile.Result{RequeueAfter: wait}, err
}

// Requests are the blocks and Nodes that a change of an object concerns; of a Node itself and the blocks that have
// StatefulPods there.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	var requests []reconcile.Request
	switch o := o.(type) {
	case *v1alpha1.PodIndex:
		requests = []reconcile.Request{kube.Request(o.Namespace, o.Name)}
	case *v1alpha1.StatefulPod:
		requests = c.ifConcerned(blockOf(o), o.Name)
		requests = append(requests, c.node(o.Status.Node)...)
		if r := o.Spec.Rebuild; r != nil {
			requests = append(requests, c.node(r.Node)...)
		}
	case *v1alpha1.Operation:
		requests = c.node(o.Spec.Target.Node)
	case *corev1.Pod:
		set := o.Labels[v1alpha1.LabelSet]
		index, err := strconv.ParseInt(o.Labels[v1alpha1.LabelIndex], 10, 32)
		if set == "" || err != nil {
			return nil
		}
		requests = c.ifConcerned(kube.Request(o.Namespace, v1alpha1.PodIndexName(set, int32(index)/v1alpha1.BlockSize)), o.Name)
		requests = append(requests, c.node(o.Spec.NodeName)...)
	case *corev1.Node:
		if requests = c.node(o.Name); requests != nil {
			requests = append(requests, c.blocksOn(o.Name)...)
		}
	}
	return requests
}

// ifConcerned is the block, unless the caches show that it has no request and that the pod gives no cause for one. Whatever
// changes that is an event of its own.
func (c *Controller) ifConcerned(block reconcile.Request, pod string) []reconcile.Request {
	ctx := context.Background()
	b := plan.Block{Index: &v1alpha1.PodIndex{}, StatefulPods: make([]v1alpha1.StatefulPod, 1), Nodes: map[string]*corev1.Node{}, Drainers: c.Drainers}
	s := &b.StatefulPods[0]
	if c.deps.Cached.Get(ctx, block.NamespacedName, b.Index, kube.Shared) == nil &&
		c.deps.Cached.Get(ctx, types.NamespacedName{Namespace: block.Namespace, Name: pod}, s, kube.Shared) == nil &&
		c.look(ctx, c.deps.Cached, &b, s.Status.Node) == nil && len(b.Concerned()) == 0 {
		return nil
	}
	return []reconcile.Request{block}
}

func (c *Controller) node(name string) []reconcile.Request {
	if name == "" || !c.Nodes {
		return nil
	}
	return []reconcile.Request{kube.Request("", name)}
}

// blocksOn are the blocks that have StatefulPods on the node. The caches answer without a context.
func (c *Controller) blocksOn(node string) []reconcile.Request {
	statefulPods, err := c.statefulPodsOn(context.Background(), node)
	if err != nil {
		return nil // the caches are not filled yet; filling them asks for every block
	}
	var requests []reconcile.Request
	for i := range statefulPods {
		if r := blockOf(&statefulPods[i]); !slices.Contains(requests, r) {
			requests = append(requests, r)
		}
	}
	return requests
}

func blockOf(s *v1alpha1.StatefulPod) reconcile.Request {
	return kube.Request(s.Namespace, v1alpha1.PodIndexName(s.Spec.Set, s.Spec.Index/v1alpha1.BlockSize))
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	if err := c.index(mgr.GetFieldIndexer()); err != nil {
		return err
	}
	gathered := kube.Coalesce(coalesceFor, c.Requests)
	b := builder.ControllerManagedBy(mgr).Named("maintenance").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.PodIndex{}, gathered, builder.WithPredicates(changed(ofIndex))).
		Watches(&v1alpha1.StatefulPod{}, gathered, builder.WithPredicates(changed(ofStatefulPod))).
		Watches(&corev1.Pod{}, gathered, builder.WithPredicates(changed(ofPod)))
	if c.Nodes {
		b = b.Watches(&v1alpha1.Operation{}, gathered).
			Watches(&corev1.Node{}, gathered, builder.WithPredicates(changed(c.ofNode)))
	} else {
		mgr.GetLogger().Info("this account may not read and annotate nodes: marks of nodes and lost nodes are not heard, only evictions")
	}
	return b.Complete(c)
}

// Fields by which the caches find objects.
const (
	fieldStatefulPodNode = "status.node"
	fieldPodNode         = "spec.nodeName"
	fieldRebuildNode     = "spec.rebuild.node"
)

func (c *Controller) index(indexer client.FieldIndexer) error {
	for _, f := range []struct {
		object client.Object
		field  string
		value  client.IndexerFunc
	}{
		{&v1alpha1.StatefulPod{}, fieldStatefulPodNode, func(o client.Object) []string { return text(o.(*v1alpha1.StatefulPod).Status.Node) }},
		{&v1alpha1.StatefulPod{}, fieldRebuildNode, func(o client.Object) []string { return text(plan.RebuildNode(o.(*v1alpha1.StatefulPod))) }},
		{&corev1.Pod{}, fieldPodNode, func(o client.Object) []string { return text(o.(*corev1.Pod).Spec.NodeName) }},
	} {
		if err := indexer.IndexField(context.Background(), f.object, f.field, f.value); err != nil {
			return fmt.Errorf("indexing %T by %s: %w", f.object, f.field, err)
		}
	}
	c.indexed = true
	return nil
}

func text(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}
