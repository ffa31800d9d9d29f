package statefulpod

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
	"assent.dev/assent/operator/internal/session"
)

// +kubebuilder:rbac:groups=assent.dev,resources=statefulpods,verbs=get;list;watch
// +kubebuilder:rbac:groups=assent.dev,resources=statefulpods/status,verbs=update
// +kubebuilder:rbac:groups=assent.dev,resources=statefulpods/finalizers,verbs=update
// +kubebuilder:rbac:groups=assent.dev,resources=revisions;listatefulsets;podindices,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;create;delete;patch
// +kubebuilder:rbac:groups="",resources=pods/status;pods/resize,verbs=patch
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=get
// +kubebuilder:rbac:groups="",resources=nodes,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

const (
	// workers act on different StatefulPods at once: each call waits for the API server.
	workers = 16
	// Interim statuses are limited over all sets. Steps are slow when the API server is busy, and three more writes for each
	// would slow them further.
	interimsAtOnce  = 50
	interimsASecond = 1
	interimRetry    = 10 * time.Second
	// conflictRetry is when to look again after somebody else wrote first.
	conflictRetry = 20 * time.Millisecond
	// firstRetry and longestRetry bound the pause after the API server refused to make something. What it refuses to let
	// grow serves on as it is, and is tried less often.
	firstRetry         = time.Second
	longestRetry       = time.Minute
	longestGrowthRetry = 10 * time.Minute
)

// Controller reconciles StatefulPods.
type Controller struct {
	deps kube.Deps
	pods *kube.Pods
	// creation holds refusals to create a Pod or a claim; growth holds refusals to grow a claim.
	creation, growth *lastErrors
	// seen are Pods as last written or read live, until the cache has caught up.
	seen     *kube.Written[*corev1.Pod]
	interims *rate.Limiter
	// admissions are recent answers to dry runs.
	admissions *utilcache.LRUExpireCache
	// stillAllows is asked before each act that costs availability.
	stillAllows StillAllows
}

// StillAllows says whether an application's caps allow now what a decision approved.
type StillAllows func(ctx context.Context, application types.NamespacedName, decision string) (bool, error)

// New makes the controller. Every field of deps is needed.
func New(deps kube.Deps, allows StillAllows) *Controller {
	return &Controller{
		deps: deps, stillAllows: allows, pods: kube.NewPods(deps.Writer), creation: newLastErrors(longestRetry), growth: newLastErrors(longestGrowthRetry),
		seen: kube.NewWritten[*corev1.Pod](deps.Clock), admissions: utilcache.NewLRUExpireCacheWithClock(admissionsKept, deps.Clock),
		interims: rate.NewLimiter(interimsASecond, interimsAtOnce),
	}
}

// Reconcile brings one StatefulPod one step on. A routine act rests on the cache and on the preconditions of its write, every other
// on live reads. What it did shows in the next look, for which the watches ask.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	in, ok, err := c.observe(ctx, c.deps.Cached, req.NamespacedName)
	if err != nil || !ok {
		c.creation.forget(req.NamespacedName)
		c.growth.forget(req.NamespacedName)
		c.seen.Forget(req.NamespacedName)
		return reconcile.Result{}, err
	}
	if plan.ActiveRebuild(in.StatefulPod) != nil {
		return c.reconcileRebuild(ctx, req.NamespacedName)
	}
	p := step(in)
	if !acts(p) {
		return c.report(ctx, in, p)
	}
	routine, err := c.routine(ctx, in, p)
	if routine {
		err = c.apply(ctx, in, p)
	}
	if !routine && err == nil || outdated(err) {
		if in, ok, err = c.observe(ctx, c.deps.Live, req.NamespacedName); err != nil || !ok {
			return reconcile.Result{}, err
		}
		c.settleSeen(in)
		p = step(in)
		err = c.applyLive(ctx, in, p)
	}
	if err != nil {
		return c.settle(ctx, in, p, err)
	}
	c.creation.forget(req.NamespacedName)
	if len(p.FilledClaims) > 0 {
		return reconcile.Result{RequeueAfter: conflictRetry}, nil // what was noted changes the status
	}
	return c.report(ctx, in, p)
}

// outdated says whether a write failed its precondition.
func outdated(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsNotFound(err) || apierrors.IsAlreadyExists(err)
}

// report writes the status that the plan projects.
func (c *Controller) report(ctx context.Context, in plan.Input, p plan.Plan) (reconcile.Result, error) {
	if p.Interim && !c.interims.AllowN(in.Now, 1) {
		return reconcile.Result{RequeueAfter: kube.Sooner(p.Wake, interimRetry)}, nil
	}
	again := false
	if refused := c.growth.of(client.ObjectKeyFromObject(in.StatefulPod)); refused != in.Growth {
		in.Growth, again = refused, true
	}
	if p.WriteStatus && in.Reach == nil && len(in.Claims)+len(plan.OtherClaims(in.StatefulPod, in.Pod)) > 0 {
		if err := c.volumes(ctx, &in); err != nil {
			return reconcile.Result{}, err
		}
		again = true
	}
	if again {
		p = step(in)
	}
	wait, err := c.writeStatus(ctx, in, p)
	if err != nil || wait > 0 {
		return reconcile.Result{RequeueAfter: wait}, err
	}
	return reconcile.Result{RequeueAfter: p.Wake}, nil
}

func acts(p plan.Plan) bool {
	return p.Verb != plan.Nothing || len(p.CreateClaims)+len(p.GrowClaims)+len(p.FilledClaims) > 0
}

// settleSeen tells the register when a live look shows that an act of unknown outcome has happened.
func (c *Controller) settleSeen(in plan.Input) {
	if in.Approval == nil || in.Approval.Phase != approval.Unknown {
		return
	}
	pod := in.Pod
	if !plan.Owned(in.StatefulPod, pod) {
		pod = nil
	}
	if plan.EvidenceOf(in.StatefulPod, pod) == plan.Acted {
		c.deps.Approvals.Settle(in.Approval.Decision, session.Done)
		in.Approval.Phase = approval.Acted
	}
}

// settle tells apart what an error means: looked at again, shown to people, nothing to do, or a fault. An admission webhook that does not
// answer is an internal error to the API server, and lasts until a person mends it.
func (c *Controller) settle(ctx context.Context, in plan.Input, p plan.Plan, err error) (reconcile.Result, error) {
	changes := p.Verb == plan.UpdatePod || p.Verb == plan.ResizePod
	var refused evictionRefused
	switch {
	case errors.As(err, &refused):
		in.EvictionRefused = &refused.reason
		return c.report(ctx, in, step(in))
	case kube.IsNamespaceTerminating(err):
		return reconcile.Result{}, nil
	case errors.Is(err, errOvertaken): // the approval is being taken back
		return reconcile.Result{RequeueAfter: firstRetry}, nil
	case outdated(err):
		return reconcile.Result{RequeueAfter: conflictRetry}, nil
	case kube.IsRefused(err) && changes && !kube.IsOverQuota(err):
		in.Impossible = fmt.Sprintf("the API server refuses to update the Pod in place: %v", err)
		return c.report(ctx, in, step(in))
	case kube.IsRefused(err), apierrors.IsInternalError(err) && (p.Verb == plan.CreatePod || len(p.CreateClaims) > 0):
		in.LastError = fmt.Sprintf("the API server refuses: %v", err)
		wait := c.creation.note(client.ObjectKeyFromObject(in.StatefulPod), in.LastError, in.Now)
		_, err := c.writeStatus(ctx, in, step(in))
		return reconcile.Result{RequeueAfter: wait}, err
	}
	return reconcile.Result{}, err
}

// Requests are the StatefulPods that a change of an object concerns. A Pod has its StatefulPod's name; a claim ends
// with it; a block concerns those whose nodes it tells of.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	name := ""
	switch o := o.(type) {
	case *v1alpha1.StatefulPod:
		name = o.Name
	case *corev1.Pod:
		if o.Labels[v1alpha1.LabelSet] != "" {
			name = o.Name
		}
	case *corev1.PersistentVolumeClaim:
		name = podOf(o)
	case *v1alpha1.PodIndex:
		return concernedBy(o)
	}
	if name == "" {
		return nil
	}
	return []reconcile.Request{kube.Request(o.GetNamespace(), name)}
}

// concernedBy are all StatefulPods of the indices that are to leave their nodes, or whose nodes are proven to be gone.
func concernedBy(index *v1alpha1.PodIndex) []reconcile.Request {
	var requests []reconcile.Request
	for i := range index.Spec.Maintenance {
		m := &index.Spec.Maintenance[i]
		for n := range highest(index, m.Index) + 1 {
			requests = append(requests, kube.Request(index.Namespace, v1alpha1.PodName(index.Spec.Set, m.Index, n)))
		}
	}
	return requests
}

// highest is the highest replacement number that the index ever had.
func highest(block *v1alpha1.PodIndex, index int32) int32 {
	for _, known := range block.Status.Incarnations {
		if known.Index == index {
			return known.Incarnation
		}
	}
	return 0
}

// podOf is the name of the pod that a claim of ours is for: what follows the template's name.
func podOf(claim *corev1.PersistentVolumeClaim) string {
	set, index := claim.Labels[v1alpha1.LabelSet], claim.Labels[v1alpha1.LabelIndex]
	if set == "" || index == "" {
		return ""
	}
	if i := strings.LastIndex(claim.Name, "-"+set+"-"+index); i >= 0 {
		return claim.Name[i+1:]
	}
	return ""
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	at := kube.Coalesce(0, c.Requests)
	return builder.ControllerManagedBy(mgr).Named("statefulpod").
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.StatefulPod{}, at).
		Watches(&corev1.Pod{}, at).
		Watches(&corev1.PersistentVolumeClaim{}, at).
		Watches(&v1alpha1.PodIndex{}, at).
		Complete(c)
}

// step plans as the pod's kind of set does.
func step(in plan.Input) plan.Plan { return workload.OfPod(in.StatefulPod).Step(in) }
