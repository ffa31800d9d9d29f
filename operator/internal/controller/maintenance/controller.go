package maintenance

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/draining"
	plan "assent.dev/assent/operator/internal/plan/maintenance"
)

const (
	// conflictRetry is when to reconcile again after a write conflict.
	conflictRetry = 50 * time.Millisecond
	// openRetry is when to reconcile a Node again whose answer is Waiting or Denied, or depends on its disks.
	openRetry = 10 * time.Second
	// coalesceFor gathers changes: a node that is marked or lost concerns all its pods.
	coalesceFor = 100 * time.Millisecond
	// gatherForIndex is the delay for each index of a block, since a reconcile reads them all. It is a second for a full block.
	gatherForIndex = 4 * time.Millisecond
	// workers serve different blocks and Nodes: a zone that is marked concerns every set at once.
	workers = 8
)

// Options configure what the controller may read.
type Options struct {
	// Namespaces are those that are read; empty for all.
	Namespaces []string
	Drainers   draining.Drainers
	// Guarded are the kinds that the label assent.dev/policy guards.
	Guarded []schema.GroupVersionKind
}

// Controller keeps the maintenance requests of blocks and the answers of Nodes.
type Controller struct {
	deps kube.Deps
	Options
	reliances reliances
	// idleDisksOn has the names of the Nodes that searchIdleDisks has found, until they remember their disks.
	idleDisksOn sync.Map
}

// New creates the controller. Every field of deps is needed but Session and Approvals.
func New(deps kube.Deps, o Options) *Controller { return &Controller{deps: deps, Options: o} }

// Reconcile updates a block's maintenance requests, or a Node's answer. A key with a namespace names a block.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	var wait time.Duration
	var err error
	if req.Namespace == "" {
		wait, err = c.updateNodeAnswer(ctx, req.Name)
	} else {
		wait, err = c.reconcileBlock(ctx, req.NamespacedName)
	}
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	}
	return reconcile.Result{RequeueAfter: wait}, err
}

// Requests returns the blocks and Nodes that a change of the object concerns. For a Node, those are the Node itself and the blocks
// that have StatefulPods on it.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	var requests []reconcile.Request
	switch o := o.(type) {
	case *v1alpha1.PodIndex:
		requests = []reconcile.Request{kube.Request(o.Namespace, o.Name)}
	case *v1alpha1.StatefulPod:
		requests = c.blockIfConcerned(blockOf(o), o.Name)
		requests = append(requests, c.nodeRequest(o.Status.Node)...)
		if r := o.Spec.Rebuild; r != nil {
			requests = append(requests, c.nodeRequest(r.Node)...)
		}
		requests = append(requests, c.reliances.nodesRelyingOn(o.Namespace)...)
	case *v1alpha1.Operation:
		requests = c.nodeRequest(o.Spec.Target.Node)
	case *corev1.Pod:
		set := o.Labels[v1alpha1.LabelSet]
		index, err := strconv.ParseInt(o.Labels[v1alpha1.LabelIndex], 10, 32)
		if set == "" || err != nil {
			return nil
		}
		requests = c.blockIfConcerned(kube.Request(o.Namespace, v1alpha1.PodIndexName(set, int32(index)/v1alpha1.BlockSize)), o.Name)
		requests = append(requests, c.nodeRequest(o.Spec.NodeName)...)
	case *corev1.Node:
		requests = c.nodeRequest(o.Name)
		if requests != nil {
			requests = append(requests, c.blocksOn(o.Name)...)
		}
	}
	return requests
}

// blockIfConcerned returns the block, unless the caches show that it has no maintenance request and that the pod gives no cause for one.
// A change that gives such a cause later has a watch event of its own.
func (c *Controller) blockIfConcerned(block reconcile.Request, pod string) []reconcile.Request {
	ctx := context.Background()
	b := plan.Block{Index: &v1alpha1.PodIndex{}, StatefulPods: make([]v1alpha1.StatefulPod, 1), Nodes: map[string]*corev1.Node{}, Drainers: c.Drainers}
	s := &b.StatefulPods[0]
	if c.deps.Cached.Get(ctx, block.NamespacedName, b.Index, kube.Shared) != nil {
		return []reconcile.Request{block}
	}
	if c.deps.Cached.Get(ctx, types.NamespacedName{Namespace: block.Namespace, Name: pod}, s, kube.Shared) != nil {
		return []reconcile.Request{block}
	}
	if c.readNode(ctx, c.deps.Cached, &b, s.Status.Node) == nil && len(b.Concerned()) == 0 {
		return nil
	}
	return []reconcile.Request{block}
}

// nodeRequest returns the request for a Node, or nil if the name is empty.
func (c *Controller) nodeRequest(name string) []reconcile.Request {
	if name == "" {
		return nil
	}
	return []reconcile.Request{kube.Request("", name)}
}

// blocksOn returns the blocks that have StatefulPods on the node. The caches answer without a context.
func (c *Controller) blocksOn(node string) []reconcile.Request {
	statefulPods, err := c.statefulPodsOn(context.Background(), node)
	if err != nil {
		return nil // the caches are not filled yet; their initial sync queues every block
	}
	var requests []reconcile.Request
	for i := range statefulPods {
		if r := blockOf(&statefulPods[i]); !slices.Contains(requests, r) {
			requests = append(requests, r)
		}
	}
	return requests
}

// blockOf returns the request for the PodIndex that has the StatefulPod's index.
func blockOf(s *v1alpha1.StatefulPod) reconcile.Request {
	return kube.Request(s.Namespace, v1alpha1.PodIndexName(s.Spec.Set, s.Spec.Index/v1alpha1.BlockSize))
}

// gatherFor returns how long the change of one pod is batched.
func (c *Controller) gatherFor(_ client.Object, r reconcile.Request) time.Duration {
	if isNode := r.Namespace == ""; isNode {
		return coalesceFor
	}
	return max(coalesceFor, kube.DelayForBlock(c.deps.Cached, r, gatherForIndex))
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	if err := c.watchAutoscaledNodes(mgr); err != nil {
		return err
	}
	gathered := kube.Coalesce(coalesceFor, c.Requests)
	gatheredByBlock := kube.CoalesceBy(c.gatherFor, c.Requests)
	return builder.ControllerManagedBy(mgr).Named("maintenance").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.PodIndex{}, gathered, builder.WithPredicates(fieldsChanged(indexFields))).
		Watches(&v1alpha1.StatefulPod{}, gatheredByBlock, builder.WithPredicates(fieldsChanged(statefulPodFields))).
		Watches(&corev1.Pod{}, gatheredByBlock, builder.WithPredicates(fieldsChanged(podFields))).
		Watches(&v1alpha1.Operation{}, gathered).
		Watches(&corev1.Node{}, gathered, builder.WithPredicates(fieldsChanged(c.nodeFields))).
		Complete(c)
}
