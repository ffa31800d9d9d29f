// Package action sends the ACM the calls to make: those of a Policy's actions, and the ACM's built-in ones. It stores a record before
// each first call, and removes the record after the undo. It never sees a credential.
package action

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	ctrlevent "sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/actionrecord"
	plan "assent.dev/assent/operator/internal/plan/action"
)

const (
	// workers serve different namespaces, so one team's slow servers occupy only one.
	workers = 64
	// parallel is how many Policies of a namespace are served at once, and how many calls of each.
	parallel = 4
	// shortDelay is how long changes are batched, and the pause after a call or a conflict.
	shortDelay = 100 * time.Millisecond
	// errorRetry is the pause after an error of the API server.
	errorRetry = 5 * time.Second
)

// Runner has an ACM make the record's call or undo, and returns why that failed, or "". It may set the record's Answer.
// Its signature is public through chain.Options.
type Runner func(ctx context.Context, policy types.NamespacedName, r *v1alpha1.ActionRecord) (failure string)

// tries holds when each record of a Policy was last tried. Losing it only brings the next try forward.
type tries = map[actionrecord.Key]time.Time

// Controller reconciles the Policies and sets of a namespace.
type Controller struct {
	deps kube.Deps
	run  Runner
	// tried maps a namespace to a map[types.UID]tries, which belongs to that namespace's reconcile.
	tried sync.Map
}

// New creates the controller.
func New(deps kube.Deps, run Runner) *Controller { return &Controller{deps: deps, run: run} }

// Reconcile makes the calls that are due in the request's namespace.
func (c *Controller) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	reads := &kube.Reads{From: c.deps.Cached, Namespace: req.Namespace}
	all := readInputs(ctx, reads)
	stored, _ := c.tried.LoadAndDelete(req.Namespace)
	if len(all) == 0 || reads.Err != nil {
		return reconcile.Result{}, reads.Err
	}
	before, _ := stored.(map[types.UID]tries)
	tried := triesOfExistingRecords(before, all)
	c.tried.Store(req.Namespace, tried)
	waits := make([]time.Duration, len(all))
	err := kube.Each(len(all), parallel, func(i int) (err error) {
		in := all[i]
		in.Tried = tried[recordOwner(in).GetUID()]
		in.Now = c.deps.Clock.Now()
		waits[i], err = c.reconcileOwner(ctx, in)
		if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
			waits[i] = shortDelay
			err = nil
		}
		return err
	})
	var wait time.Duration
	if err != nil { // not returned: a growing back-off would delay the undos of the other Policies
		ctrl.LoggerFrom(ctx).Error(err, "running actions")
		wait = errorRetry
	}
	for _, w := range waits {
		wait = kube.Sooner(wait, w)
	}
	return reconcile.Result{RequeueAfter: wait}, nil
}

// readInputs reads the Policies of a namespace, and only those sets and Operations that an action concerns. A namespace may have a
// thousand sets, and each change of an Operation causes a reconcile.
func readInputs(ctx context.Context, reads *kube.Reads) []plan.Input {
	policies := kube.List(ctx, reads, &v1alpha1.PolicyList{}).Items
	concerned := plan.Concerned(
		policies,
		kube.List(ctx, reads, &v1alpha1.LiStatefulSetList{}, kube.WithActions).Items,
		kube.List(ctx, reads, &v1alpha1.OperationList{}, kube.WithActions).Items,
	)
	var sets []v1alpha1.LiStatefulSet
	for _, name := range concerned.Sets {
		var set v1alpha1.LiStatefulSet
		if reads.Get(ctx, name, &set) {
			sets = append(sets, set)
		}
	}
	var operations []v1alpha1.Operation
	for _, name := range concerned.Applications {
		list := kube.List(ctx, reads, &v1alpha1.OperationList{}, client.MatchingLabels{v1alpha1.LabelApplication: name})
		operations = append(operations, list.Items...)
	}
	return plan.Inputs(policies, sets, operations)
}

// triesOfExistingRecords returns the times of the last tries, without those of records that no longer exist.
func triesOfExistingRecords(before map[types.UID]tries, all []plan.Input) map[types.UID]tries {
	kept := map[types.UID]tries{}
	for _, in := range all {
		uid := recordOwner(in).GetUID()
		kept[uid] = tries{}
		for _, r := range in.Records() {
			if at, known := before[uid][actionrecord.KeyOf(&r)]; known {
				kept[uid][actionrecord.KeyOf(&r)] = at
			}
		}
	}
	return kept
}

// recordOwner returns the set or Policy whose status has the records.
func recordOwner(in plan.Input) client.Object {
	if in.Set != nil {
		return in.Set
	}
	return in.Policy
}

// rereadOwner replaces the input's set or Policy by a live read.
func (c *Controller) rereadOwner(ctx context.Context, in *plan.Input) error {
	key := client.ObjectKeyFromObject(recordOwner(*in))
	if in.Set != nil {
		in.Set = &v1alpha1.LiStatefulSet{}
	} else {
		in.Policy = &v1alpha1.Policy{}
	}
	if err := c.deps.Live.Get(ctx, key, recordOwner(*in)); err != nil {
		return fmt.Errorf("reading the actions of %s: %w", key.Name, err)
	}
	return nil
}

// reconcileOwner stores the records of one Policy or set, makes the calls that are due, and returns when to reconcile again.
// The cache only decides that there is nothing to do.
func (c *Controller) reconcileOwner(ctx context.Context, in plan.Input) (time.Duration, error) {
	if err := c.readAwaitedPods(ctx, &in); err != nil {
		return 0, err
	}
	if p := plan.Make(in); len(p.Due) == 0 && equality.Semantic.DeepEqual(p.Records, in.Records()) {
		return p.Wait, nil
	}
	p, err := c.planOnLiveReads(ctx, &in)
	if err == nil {
		err = c.storeRecords(ctx, in, p.Records)
	}
	if err != nil {
		return 0, err
	}
	for i := range p.Abandoned {
		event.Emit(c.deps.Events, recordOwner(in), event.ReasonUndoAbandoned, actionrecord.Describe(&p.Abandoned[i])+"; the operator has stopped retrying, so undo it by hand")
	}
	if len(p.Due) == 0 || !c.deps.Session.Leads() {
		return shortDelay, nil
	}
	if err := c.runDueActions(ctx, in, p.Due); err != nil {
		return 0, err
	}
	for i := range p.Due {
		in.Tried[actionrecord.KeyOf(&p.Due[i])] = c.deps.Clock.Now()
	}
	return shortDelay, retry.RetryOnConflict(retry.DefaultRetry, func() error {
		if err := c.rereadOwner(ctx, &in); err != nil {
			return err
		}
		return c.storeRecords(ctx, in, plan.Finish(in.Records(), p.Due, c.deps.Clock.Now()))
	})
}

// readAwaitedPods fills in.Pods from the cache.
func (c *Controller) readAwaitedPods(ctx context.Context, in *plan.Input) error {
	in.Pods = map[string]*corev1.Pod{}
	for _, name := range in.AwaitedPods() {
		pod := &corev1.Pod{}
		err := c.deps.Cached.Get(ctx, types.NamespacedName{Namespace: in.Policy.Namespace, Name: name}, pod)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("reading Pod %s: %w", name, err)
		}
		in.Pods[name] = pod
	}
	return nil
}

// planOnLiveReads plans on a live read of the set or Policy. Before any record is undone, it also reads the records' Operations live.
func (c *Controller) planOnLiveReads(ctx context.Context, in *plan.Input) (plan.Plan, error) {
	if err := c.rereadOwner(ctx, in); err != nil {
		return plan.Plan{}, err
	}
	if p := plan.Make(*in); !p.Releases {
		return p, nil
	}
	var keys []types.NamespacedName
	for _, r := range in.Records() {
		if k := (types.NamespacedName{Namespace: in.Policy.Namespace, Name: r.Operation}); !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	var err error
	in.Operations, err = kube.ByName[v1alpha1.Operation](ctx, c.deps.Live, parallel, keys)
	return plan.Make(*in), err
}

// runDueActions makes the undos before the calls, since an undo and a call may change the same setting. It puts each outcome into its record.
func (c *Controller) runDueActions(ctx context.Context, in plan.Input, due []v1alpha1.ActionRecord) error {
	for _, undos := range []bool{true, false} {
		err := kube.Each(len(due), parallel, func(i int) error {
			r := &due[i]
			if undos != (r.UndoingSince != nil) {
				return nil
			}
			before := r.Failure
			r.Answer = ""
			r.Failure = c.run(ctx, client.ObjectKeyFromObject(in.Policy), r)
			switch {
			case r.Failure == "" && r.CalledAt == nil:
				event.Emit(c.deps.Events, recordOwner(in), event.ReasonActionSucceeded, actionrecord.Describe(r))
			case r.Failure != "" && r.Failure != before:
				event.Emit(c.deps.Events, recordOwner(in), event.ReasonActionFailed, actionrecord.Describe(r))
			}
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// storeRecords writes the records to the status of the set or Policy, if they have changed.
func (c *Controller) storeRecords(ctx context.Context, in plan.Input, records []v1alpha1.ActionRecord) error {
	if equality.Semantic.DeepEqual(in.Records(), records) {
		return nil
	}
	next := recordOwner(in).DeepCopyObject().(client.Object)
	*recordsIn(next) = records
	if set, is := next.(*v1alpha1.LiStatefulSet); is {
		set.Status.RemovedMembers = actionrecord.WithRemovals(set.Status.RemovedMembers, records)
	}
	// The answer is decoded into what is sent, and records share parts with the cache.
	if err := c.deps.Writer.Status().Update(ctx, next.DeepCopyObject().(client.Object)); err != nil {
		return fmt.Errorf("recording the actions of %s: %w", next.GetName(), err)
	}
	return nil
}

// recordsIn returns a pointer to status.actions of a set or Policy.
func recordsIn(holder client.Object) *[]v1alpha1.ActionRecord {
	if set, is := holder.(*v1alpha1.LiStatefulSet); is {
		return &set.Status.Actions
	}
	return &holder.(*v1alpha1.Policy).Status.Actions
}

// reportLostUndos returns a predicate that emits an Event when a Policy or set is deleted with undos outstanding. Its records and
// credentials are gone with it, so the undos cannot be made.
func (c *Controller) reportLostUndos(kind string) predicate.Funcs {
	return predicate.Funcs{DeleteFunc: func(e ctrlevent.DeleteEvent) bool {
		var lost []string
		for _, r := range *recordsIn(e.Object) {
			if r.OwesUndo() {
				lost = append(lost, r.Need.Action+" for "+r.Pod)
			}
		}
		if len(lost) > 0 {
			event.Emit(c.deps.Events, e.Object, event.ReasonUndoAbandoned, "the "+kind+" was deleted, so undo by hand: "+strings.Join(lost, ", "))
		}
		return true
	}}
}

// Requests returns one request, for the object's namespace.
func (*Controller) Requests(o client.Object) []reconcile.Request {
	return []reconcile.Request{kube.Request(o.GetNamespace(), "")}
}

// SetupWithManager starts the watches.
func (c *Controller) SetupWithManager(mgr ctrl.Manager) error {
	changed := kube.Coalesce(shortDelay, c.Requests)
	return builder.ControllerManagedBy(mgr).Named("action").
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.Policy{}, changed, builder.WithPredicates(c.reportLostUndos("Policy"))).
		Watches(&v1alpha1.Operation{}, changed).
		Watches(&v1alpha1.LiStatefulSet{}, changed, builder.WithPredicates(predicate.GenerationChangedPredicate{}, c.reportLostUndos("set"))).
		Complete(c)
}
