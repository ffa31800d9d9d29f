// Package drainable writes the conditions Drainable and DrainableIfEnforced. It previews drains, and never starts one.
package drainable

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/diagnose/dryrun"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/drainable"
	"assent.dev/assent/operator/internal/plan/operation"
)

const (
	workers = 4
	// delay joins the updates of one change into one check. It is also the pause after a conflict.
	delay = time.Second
)

// Controller checks each idle set every few minutes, and after a change of the set or its Policy.
type Controller struct {
	// Condition says which of the two conditions it writes.
	Condition plan.Condition
	Cached    client.Reader
	Writer    client.StatusClient
	// Live reads the pods that the cache lacks.
	Live client.Reader
	// Installation may be nil.
	Installation *kube.Installation
	Clock        clock.PassiveClock
	Preview      func(ctx context.Context, condition plan.Condition, set *v1alpha1.LiStatefulSet, pod string) plan.Preview
	// suspicions has a plan.Suspicion for each set that this process has reconciled. Losing it only delays a write.
	suspicions sync.Map
}

// SetupWithManager starts the watches. A Policy's status changes when the ACM has loaded it.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	itself := func(set client.Object) []reconcile.Request {
		return []reconcile.Request{kube.Request(set.GetNamespace(), set.GetName())}
	}
	changed := predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		return plan.Changed(e.ObjectOld.(*v1alpha1.LiStatefulSet), e.ObjectNew.(*v1alpha1.LiStatefulSet))
	}}
	b := builder.ControllerManagedBy(mgr).Named(strings.ToLower(string(c.Condition))).WithOptions(controller.Options{MaxConcurrentReconciles: workers})
	b = b.Watches(&v1alpha1.LiStatefulSet{}, kube.Coalesce(delay, itself), builder.WithPredicates(changed))
	notAtStart := predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool { return !e.IsInInitialList }}
	b = b.Watches(&v1alpha1.Policy{}, kube.Coalesce(delay, c.setsOfPolicy), builder.WithPredicates(notAtStart))
	return b.Complete(c)
}

func (c *Controller) setsOfPolicy(policy client.Object) (requests []reconcile.Request) {
	reads := &kube.Reads{From: c.Cached, Namespace: policy.GetNamespace()}
	for _, set := range kube.List(context.Background(), reads, &v1alpha1.LiStatefulSetList{}).Items {
		if set.Spec.Policy == policy.GetName() {
			requests = append(requests, kube.Request(set.Namespace, set.Name))
		}
	}
	return requests
}

// Reconcile checks one set.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	reads := &kube.Reads{From: c.Cached, Namespace: req.Namespace}
	set := &v1alpha1.LiStatefulSet{}
	if !reads.Get(ctx, req.Name, set) || set.DeletionTimestamp != nil {
		c.suspicions.Delete(req)
		return reconcile.Result{}, reads.Err
	}
	state := c.guardOf(ctx, reads, set)
	if reads.Err != nil {
		return reconcile.Result{}, reads.Err
	}
	if !c.Condition.AppliesTo(state) {
		return c.applyPlan(ctx, req, set, c.Condition.Withdraw(set))
	}
	mayClosePDB := c.Condition == plan.AsItIs && c.Condition.NeedsPreviews(state) && plan.MayClosePDB(set, c.Installation.Settings())
	if c.Condition == plan.AsItIs && !mayClosePDB && set.Status.DrainsWaitFor != "" {
		return c.applyPlan(ctx, req, set, plan.Plan{DrainsWaitFor: new(""), Again: delay})
	}
	remembered, known := c.suspicions.LoadOrStore(req, plan.Suspicion{})
	suspicion := remembered.(plan.Suspicion)
	firstDelay := c.Condition.FirstDelay(set, c.Clock.Now())
	if !known && firstDelay > 0 {
		return reconcile.Result{RequeueAfter: firstDelay}, nil
	}

	found := drainability.NotHeld()
	var outlook plan.Outlook
	if c.Condition.NeedsPreviews(state) {
		application := kube.SetsOf(ctx, reads, set.ApplicationName())
		if !plan.Idle(application, c.Clock.Now()) {
			c.suspicions.Store(req, plan.Suspicion{})
			return reconcile.Result{RequeueAfter: plan.BusyRetry}, nil
		}
		in := c.readApplication(ctx, reads, set, application)
		if reads.Err != nil {
			return reconcile.Result{}, reads.Err
		}
		if c.Condition.AwaitsPods(application, len(in.Pods), in.Now) {
			c.suspicions.Store(req, plan.Suspicion{})
			return reconcile.Result{RequeueAfter: delay}, nil
		}
		in.HasDrainCleaner = kube.SeesDrainCleaner(ctx, c.Live, in.PDBs)
		found, outlook = c.previewDrains(ctx, set, in, suspicion)
		if c.Condition == plan.AsItIs && found.Checks != "" {
			found = withConsent(found, set, application, kube.List(ctx, reads, &v1alpha1.PolicyList{}).Items)
		}
	}
	p := c.Condition.Make(set, found, suspicion, c.Clock.Now())
	if mayClosePDB {
		p = p.WithOutlook(set, found, outlook)
	}
	return c.applyPlan(ctx, req, set, p)
}

// withConsent returns the finding with the command that sets its checks, in place of the checks.
func withConsent(f drainability.Finding, set *v1alpha1.LiStatefulSet, application []v1alpha1.LiStatefulSet, policies []v1alpha1.Policy) drainability.Finding {
	in := cause.Input{Set: set, Policies: policies}
	for i := range application {
		if application[i].Name != set.Name {
			in.Siblings = append(in.Siblings, cause.Input{Set: &application[i], Policies: policies})
		}
	}
	if command := cause.New(in).AcceptLoss(f.Checks).Command; command != "" {
		f.Message += "; to accept the loss: " + command
		f.Checks = ""
	}
	return f
}

// guardOf returns how the set is guarded. Only its Policy shows that a LiStatefulSet is observed.
func (c *Controller) guardOf(ctx context.Context, reads *kube.Reads, set *v1alpha1.LiStatefulSet) guarding.State {
	var circumstances guarding.Circumstances
	policy := &v1alpha1.Policy{}
	if reads.Get(ctx, set.Spec.Policy, policy) {
		circumstances.Policy = policy
	}
	return guarding.Of(set, circumstances)
}

func (c *Controller) applyPlan(ctx context.Context, req reconcile.Request, set *v1alpha1.LiStatefulSet, p plan.Plan) (reconcile.Result, error) {
	if p.Conditions != nil || p.DrainsWaitFor != nil {
		updated := set.DeepCopy()
		if p.Conditions != nil {
			updated.Status.Conditions = p.Conditions
		}
		updated.Status.DrainsWaitFor = ptr.Deref(p.DrainsWaitFor, set.Status.DrainsWaitFor)
		// A conflict means that the set has changed during the check, so the finding may be outdated.
		err := c.Writer.Status().Update(ctx, updated)
		if apierrors.IsConflict(err) {
			return reconcile.Result{RequeueAfter: delay}, nil
		}
		if client.IgnoreNotFound(err) != nil {
			return reconcile.Result{}, fmt.Errorf("writing the status of set %s: %w", set.Name, err)
		}
	}
	c.suspicions.Store(req, p.Suspicion)
	return reconcile.Result{RequeueAfter: p.Again}, nil
}

// readApplication returns the objects that a dry run of a drain needs.
func (c *Controller) readApplication(ctx context.Context, reads *kube.Reads, set *v1alpha1.LiStatefulSet, application []v1alpha1.LiStatefulSet) operation.Input {
	of := client.MatchingLabels{v1alpha1.LabelApplication: set.ApplicationName()}
	return operation.Input{
		Application:  client.ObjectKey{Namespace: set.Namespace, Name: set.ApplicationName()},
		Now:          c.Clock.Now(),
		Sets:         application,
		Indexes:      kube.List(ctx, reads, &v1alpha1.PodIndexList{}, of).Items,
		StatefulPods: kube.List(ctx, reads, &v1alpha1.StatefulPodList{}, of).Items,
		Pods:         kube.List(ctx, reads, &corev1.PodList{}, of).Items,
		PDBs:         kube.PDBsOver(ctx, reads, application),
	}
}

// previewDrains previews the drain of a sample of the set's pods, one pod in each call. In a call about several pods, the ACM would
// count the first approval against the others.
func (c *Controller) previewDrains(ctx context.Context, set *v1alpha1.LiStatefulSet, in operation.Input, suspicion plan.Suspicion) (drainability.Finding, plan.Outlook) {
	found := drainability.Approved()
	var outlook plan.Outlook
	pods := scheduledPods(set, in)
	isLarge := len(in.StatefulPods) > int(v1alpha1.BlockSize)
	for i, name := range c.Condition.Sample(set, slices.Collect(maps.Keys(pods)), suspicion, in.Now) {
		var obstacle v1alpha1.Reason
		switch {
		case workload.FactsOf(set).Guard.Unheld:
			obstacle = obstacleOfUnheld(set, in, pods[name])
		case i == 0 || !isLarge: // the planners read the whole application each time
			obstacle = obstacleOf(in, pods[name])
		}
		preview := c.Preview(ctx, c.Condition, set, name).ForSet(set)
		found = found.With(c.Condition.OfPod(name, obstacle, preview))
		outlook = outlook.With(obstacle, preview)
		if c.Condition.IsAnsweredBy(found) {
			break
		}
	}
	return found, outlook
}

// scheduledPods returns the set's pods that are on a node, by name.
func scheduledPods(set *v1alpha1.LiStatefulSet, in operation.Input) map[string]*corev1.Pod {
	pods := map[string]*corev1.Pod{}
	for i := range in.Pods {
		if pod := &in.Pods[i]; pod.Labels[v1alpha1.LabelSet] == set.Name && pod.Spec.NodeName != "" {
			pods[pod.Name] = pod
		}
	}
	return pods
}

// obstacleOf returns what would keep the operator from asking the ACM when the drain of the pod's node begins.
func obstacleOf(in operation.Input, pod *corev1.Pod) v1alpha1.Reason {
	steps := dryrun.Drain(in, map[string]bool{pod.Spec.NodeName: true})
	at := slices.IndexFunc(steps, func(s dryrun.Step) bool { return s.Pod == pod.Name && s.Type == v1alpha1.Disrupt })
	if at < 0 {
		return v1alpha1.Reason{}
	}
	return cmp.Or(steps[at].Obstacle, steps[at].ClosedPDB)
}

// obstacleOfUnheld is obstacleOf for a pod in mode Observe. It has no StatefulPod, so the planners cannot be asked.
func obstacleOfUnheld(set *v1alpha1.LiStatefulSet, in operation.Input, pod *corev1.Pod) v1alpha1.Reason {
	if veto := workload.FactsOf(set).Veto; veto != nil {
		return *veto
	}
	return operation.JudgePDBs(in, set.Name, pod).Reason()
}
