package operation

import (
	"context"
	"errors"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/plan/question"
)

// +kubebuilder:rbac:groups=assent.dev,resources=statefulpods,verbs=get;list;watch;create;update;delete
// +kubebuilder:rbac:groups=assent.dev,resources=operations,verbs=get;list;watch
// +kubebuilder:rbac:groups=assent.dev,resources=operations/status,verbs=update
// +kubebuilder:rbac:groups=assent.dev,resources=listatefulsets,verbs=get;list;watch
// +kubebuilder:rbac:groups=assent.dev,resources=listatefulsets/finalizers,verbs=update
// +kubebuilder:rbac:groups=assent.dev,resources=listatefulsets/status,verbs=update
// +kubebuilder:rbac:groups=assent.dev,resources=podindices,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=nodes,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

const (
	// statusInterval is the least time between two writes of one Operation's status that are not urgent.
	statusInterval = time.Second
	// conflictRetry is when to look again after somebody else wrote first.
	conflictRetry = 20 * time.Millisecond
	// putOffRetry is when to look again at what a live read did not agree to.
	putOffRetry = 100 * time.Millisecond
	// coalesceFor gathers the changes of pods, of which one step causes several.
	coalesceFor = 20 * time.Millisecond
	// always is longer than any approval lasts.
	always = 365 * 24 * time.Hour
	// workers serve different applications.
	workers = 16
)

// Controller reconciles applications.
type Controller struct {
	deps    kube.Deps
	asker   Asker
	timeout time.Duration

	pods              *kube.Pods
	statefulPods      *kube.StatefulPods
	operationsWritten *kube.Written[*v1alpha1.Operation]
	limiter           *kube.RateLimiter

	mu           sync.Mutex
	applications map[types.NamespacedName]*application
}

// application is what the controller remembers about one application. Losing it costs only time.
type application struct {
	// looks is held while the application is read. It guards live, gone and count.
	looks sync.Mutex
	// live: it was read live once in this leadership term.
	live  bool
	count count
	// gone are Operations that live reads proved gone. Never changed, but replaced.
	gone map[string]bool
	// beganHere: this leadership term has seen it without StatefulPods, so no earlier leader holds an approval about
	// those of today.
	beganHere bool

	// blocks are those at rest. newestPod is how far the watch of Pods was when the last look began.
	blocks    kube.Blocks[*plan.Block]
	newestPod uint64
	// lifted has, by set, an event that is still to be emitted: see plan.Lifted.
	lifted map[string]string
	// takesOmitted: the ACM's last answer said so.
	takesOmitted bool
	// touched is when a Pod was written to whose echo is awaited; zero when none is.
	touched time.Time

	pace          pace
	requestState  plan.RequestState
	lastDecisions map[plan.Ref]plan.LastDecision
	// policyStatus as last heard in this leadership term; nil before.
	policyStatus *question.PolicyStatus
	// swept: no placeholder of an earlier release is left.
	swept bool
	// dryRuns by Revision, for the targets of open deployments.
	dryRuns map[string]dryRun
	// templates by revision, for open deployments. Never changed, but replaced.
	templates map[string]plan.Template
}

// New makes the controller. Answers that take longer than timeout are dropped.
func New(deps kube.Deps, asker Asker, timeout time.Duration) *Controller {
	return &Controller{
		deps: deps, asker: asker, timeout: timeout, pods: kube.NewPods(deps.Writer), statefulPods: kube.NewStatefulPods(deps.Writer),
		operationsWritten: kube.NewWritten[*v1alpha1.Operation](deps.Clock),
		limiter:           kube.NewRateLimiter(deps.Clock, statusInterval), applications: map[types.NamespacedName]*application{},
	}
}

// Reconcile brings one application, named by the request, one step on.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	app := c.application(req.NamespacedName)
	approved := c.listen(req.NamespacedName, app)
	if left := app.pace.left(c.deps.Clock.Now(), app.requestState.Asked.SentAt); left > 0 && !approved {
		return reconcile.Result{RequeueAfter: left}, nil
	}
	app.pace.look()
	in, p, err := c.decide(ctx, req.NamespacedName, app)
	if errors.Is(err, errAwaitEcho) || errors.Is(err, errPolicyChanged) {
		return reconcile.Result{RequeueAfter: putOffRetry}, nil
	}
	if err != nil {
		return reconcile.Result{}, err
	}
	if len(in.Sets) == 0 && len(in.Operations) == 0 && len(in.StatefulPods) == 0 {
		c.forget(req.NamespacedName, p)
		return reconcile.Result{}, nil
	}
	if len(p.Forced) > 0 {
		app.requestState.Outstanding = false // who answers without knowing of a forced step may approve what does not go with it
	}
	app.counted(in, p)
	again, wait, err := c.apply(ctx, in, p)
	if err != nil {
		return reconcile.Result{}, err
	}
	app.pace.rest(c.deps.Clock.Now(), in, p)
	if left := app.pace.left(c.deps.Clock.Now(), app.requestState.Asked.SentAt); left > 0 && c.recorded(p.Grants) {
		return reconcile.Result{RequeueAfter: left}, nil // the next look tells of these steps, or of their end
	}
	if again {
		if in, p, err = c.look(ctx, req.NamespacedName, app); errors.Is(err, errPolicyChanged) {
			return reconcile.Result{RequeueAfter: putOffRetry}, nil
		} else if err != nil {
			return reconcile.Result{}, err
		}
		app.pace.rest(c.deps.Clock.Now(), in, p)
		if pending(p) {
			wait = kube.Sooner(wait, conflictRetry)
		}
	}
	next, err := c.report(ctx, in, p, app)
	return reconcile.Result{RequeueAfter: kube.Sooner(wait, next)}, err
}

// report asks the ACM, and tells people and pods what a look has found. It returns when to look again.
func (c *Controller) report(ctx context.Context, in plan.Input, p plan.Plan, app *application) (time.Duration, error) {
	// The ACM thinks while the statuses are written.
	wait := c.ask(in.Application, app, p)
	retry, err := c.writeStatuses(ctx, p)
	if err != nil {
		return 0, err
	}
	c.count(in.Application, p)
	wait = kube.Sooner(wait, retry)
	if !p.Wake.IsZero() {
		wait = kube.Sooner(wait, p.Wake.Sub(in.Now))
	}
	if p.Woken {
		wait = kube.Sooner(wait, conflictRetry)
	}
	told, err := c.publishPreconditions(ctx, in, p)
	if err != nil {
		return 0, err
	}
	shown, err := c.writeSets(ctx, p)
	return kube.Sooner(kube.Sooner(wait, told), shown), err
}

// decide looks, and confirms the look before anything is granted: a pod that a lagging cache still shows as available would be
// a hole in the hard cap.
func (c *Controller) decide(ctx context.Context, name types.NamespacedName, app *application) (plan.Input, plan.Plan, error) {
	in, p, err := c.look(ctx, name, app)
	if err != nil || len(p.Grants) == 0 {
		return in, p, err
	}
	same, err := c.confirm(ctx, &in, p.Grants, app)
	if errors.Is(err, errReadAll) {
		app.blocks.WakeAll()
		return c.decide(ctx, name, app)
	}
	now := c.deps.Clock.Now()
	if err != nil || same && (p.Wake.IsZero() || now.Before(p.Wake)) {
		return in, p, err
	}
	in.Now, in.LastDecisions = now, p.LastDecisions
	p = plan.Make(in)
	app.lastDecisions = p.LastDecisions
	return in, p, nil
}

// look observes and plans.
func (c *Controller) look(ctx context.Context, name types.NamespacedName, app *application) (plan.Input, plan.Plan, error) {
	app.looks.Lock()
	in, look, err := c.observe(ctx, name, app)
	app.looks.Unlock()
	if err != nil {
		return in, plan.Plan{}, err
	}
	if err := c.readPolicy(ctx, &in); err != nil {
		return in, plan.Plan{}, err
	}
	if err := c.recordPolicyChanges(ctx, in); err != nil {
		return in, plan.Plan{}, err
	}
	c.tellLifted(in, app)
	if err := c.tryOut(ctx, &in, app); err != nil {
		return in, plan.Plan{}, err
	}
	if err := c.readTemplates(ctx, &in, app); err != nil {
		return in, plan.Plan{}, err
	}
	if !app.swept {
		if err := c.deletePlaceholders(ctx, name); err != nil {
			return in, plan.Plan{}, err
		}
		app.swept = true
	}
	in.LastDecisions, in.PolicyStatus = app.lastDecisions, app.policyStatus
	in.ExclusiveFor = in.Age + c.deps.Session.Inherited
	if app.beganHere = app.beganHere || in.Size() == 0; app.beganHere {
		in.ExclusiveFor += always
	}
	p := plan.Make(in)
	app.lastDecisions, app.newestPod = p.LastDecisions, look.NewestPod
	if !app.takesOmitted && (p.Open || app.requestState.Wanted || app.requestState.Number > 0) { // the next question has to be whole
		p.Resting = nil
	}
	app.blocks.Keep(look, p.Resting)
	return in, p, nil
}

// pending says whether a second look found more to write.
func pending(p plan.Plan) bool { return len(p.Returns)+len(p.Removals)+len(p.Grants) > 0 }

func (c *Controller) application(name types.NamespacedName) *application {
	c.mu.Lock()
	defer c.mu.Unlock()
	app := c.applications[name]
	if app == nil {
		app = &application{lastDecisions: map[plan.Ref]plan.LastDecision{}, dryRuns: map[string]dryRun{}, gone: map[string]bool{}}
		c.applications[name] = app
	}
	return app
}

// forget drops an application of which nothing is left. Its request state's number is kept, since numbers grow in a
// leadership term.
func (c *Controller) forget(name types.NamespacedName, p plan.Plan) {
	c.asker.Unfollow(name)
	c.count(name, p)
	for _, h := range c.deps.Approvals.Of(name) {
		c.deps.Approvals.Forget(h.Decision)
	}
	app := c.application(name)
	app.looks.Lock()
	app.gone = map[string]bool{}
	app.looks.Unlock()
	app.lastDecisions, app.policyStatus = map[plan.Ref]plan.LastDecision{}, nil
	app.requestState = plan.RequestState{Number: app.requestState.Number}
}

// Requests is the application that a change of an object concerns.
func Requests(o client.Object) []reconcile.Request {
	var name string
	switch o := o.(type) {
	case *v1alpha1.LiStatefulSet:
		name = o.ApplicationName()
	case *v1alpha1.PodIndex:
		name = o.Spec.Application
	case *v1alpha1.Operation:
		name = o.Spec.Application
	case *v1alpha1.StatefulPod:
		name = o.Spec.Application
	case *corev1.Pod:
		if o.Labels[v1alpha1.LabelSet] != "" {
			name = o.Labels[v1alpha1.LabelApplication]
		}
	}
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Namespace: o.GetNamespace(), Name: name}}}
}

// Requests is the application that a change of an object concerns. The object's block wakes.
func (c *Controller) Requests(o client.Object) []reconcile.Request {
	if n, isNode := o.(*corev1.Node); isNode {
		return c.leaving(n)
	}
	requests := Requests(o)
	for _, r := range requests {
		c.application(r.NamespacedName).blocks.Changed(o)
	}
	return requests
}

// SetupWithManager starts the watches and takes what the asker announces.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	announced := handler.TypedFuncs[types.NamespacedName, reconcile.Request]{
		GenericFunc: func(_ context.Context, e event.TypedGenericEvent[types.NamespacedName], q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
			q.Add(reconcile.Request{NamespacedName: e.Object})
		},
	}
	counted := builder.WithPredicates(c.counting())
	b := builder.ControllerManagedBy(mgr)
	if c.deps.Actions {
		b = b.Watches(&v1alpha1.Policy{}, handler.EnqueueRequestsFromMapFunc(c.applicationsOfPolicy))
	}
	if c.deps.NoTurns != nil {
		b = b.Watches(&corev1.Node{}, kube.Coalesce(0, c.Requests), builder.WithPredicates(turnChanged))
	}
	return b.Named("operation").
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.LiStatefulSet{}, kube.Coalesce(0, c.Requests), counted).
		Watches(&v1alpha1.PodIndex{}, kube.Coalesce(0, c.Requests), counted).
		Watches(&v1alpha1.Operation{}, kube.Coalesce(0, c.Requests), counted).
		Watches(&v1alpha1.StatefulPod{}, kube.Coalesce(0, c.Requests), counted).
		Watches(&corev1.Pod{}, kube.Coalesce(coalesceFor, c.Requests), counted).
		Watches(&policyv1.PodDisruptionBudget{}, handler.EnqueueRequestsFromMapFunc(c.underPDB), builder.WithPredicates(allowsMore)).
		WatchesRawSource(source.Channel(c.asker.Changed(), announced)).
		Complete(c)
}
