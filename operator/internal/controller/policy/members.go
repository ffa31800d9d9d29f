package policy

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
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/acmrequest"
	plan "assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/proto/quota"
)

// maxReconcilesPerNamespace keeps one team's members that hang from taking the workers of other teams.
const maxReconcilesPerNamespace = 4

// Members writes into the status of an application's sets whether the ACM sees their members, and which Secrets it may read for that.
type Members struct {
	Client client.Client
	// Cached finds the objects of one application without a search of its namespace.
	Cached client.Reader
	// Targets may be nil.
	Targets *kube.Targets
	Clock   clock.PassiveClock
	Events  event.Recorder
	Rights  *kube.Rights
	See     func(context.Context, *v1alpha1.LiStatefulSet) plan.Sight
	// next maps a request to the plan.MemberCheck that its next reconcile begins with. Losing it only delays a message.
	next     sync.Map
	inFlight quota.Usage
}

// SetupWithManager starts the watches. A Policy's status changes when the ACM has loaded it.
func (c *Members) SetupWithManager(mgr ctrl.Manager) error {
	return builder.ControllerManagedBy(mgr).Named("members").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.LiStatefulSet{}, kube.Coalesce(retry, func(o client.Object) []reconcile.Request {
			return []reconcile.Request{kube.Request(o.GetNamespace(), o.(*v1alpha1.LiStatefulSet).ApplicationName())}
		}), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.Policy{}, kube.Coalesce(time.Second, c.applicationsOfPolicy)).Complete(c)
}

// applicationsOfPolicy returns the applications that name a Policy.
func (c *Members) applicationsOfPolicy(p client.Object) (requests []reconcile.Request) {
	reads := &kube.Reads{From: c.Cached, Namespace: p.GetNamespace()}
	for _, s := range kube.List(context.Background(), reads, &v1alpha1.LiStatefulSetList{}).Items {
		if s.Spec.Policy == p.GetName() {
			requests = append(requests, kube.Request(s.Namespace, s.ApplicationName()))
		}
	}
	return requests
}

// Reconcile asks the ACM which members of one application it sees, and writes that to the status of each set.
func (c *Members) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if c.inFlight.Take(req.Namespace, 1, maxReconcilesPerNamespace, quota.Unlimited) != nil {
		return reconcile.Result{RequeueAfter: wait.Jitter(retry, 4)}, nil // or all that wait would come back at once
	}
	defer c.inFlight.Release(req.Namespace, 1)
	reads := &kube.Reads{From: c.Cached, Namespace: req.Namespace}
	var check plan.MemberCheck
	if begun, known := c.next.LoadAndDelete(req); known {
		check = begun.(plan.MemberCheck)
	}
	check.Sets = kube.SetsOf(ctx, reads, req.Name)
	if len(check.Sets) == 0 {
		return reconcile.Result{}, reads.Err
	}
	check.Sight = c.See(ctx, &check.Sets[0])
	check.Now = c.Clock.Now()
	check.TeamGrants = check.Forbidden && !c.Rights.Allow(ctx, req.Namespace, kube.GrantSecrets)
	if len(check.Outside) > 0 {
		var err error
		check.StatefulSets, err = c.Targets.StatefulSets(ctx, req.Namespace)
		if err != nil {
			return reconcile.Result{}, err
		}
		slices.SortFunc(check.StatefulSets, func(a, b metav1.PartialObjectMetadata) int { return strings.Compare(a.Name, b.Name) })
	}
	c.next.Store(req, plan.MemberCheck{Troubled: check.Trouble(), Before: check.Sight})
	for i := range check.Sets {
		err := c.writeSetStatus(ctx, check, client.ObjectKeyFromObject(&check.Sets[i]))
		switch {
		case apierrors.IsConflict(err):
			return reconcile.Result{RequeueAfter: retry}, nil
		case client.IgnoreNotFound(err) != nil:
			return reconcile.Result{}, fmt.Errorf("writing the status of set %s: %w", check.Sets[i].Name, err)
		}
	}
	return reconcile.Result{RequeueAfter: check.Again()}, nil
}

// writeSetStatus stores the result in the set's status, and emits an Event when MembersVisible begins to warn. It reads the set again,
// since the call to the ACM took time.
func (c *Members) writeSetStatus(ctx context.Context, check plan.MemberCheck, key client.ObjectKey) error {
	set := &v1alpha1.LiStatefulSet{}
	pods := &corev1.PodList{}
	if err := c.Client.Get(ctx, key, set); err != nil {
		return err
	}
	if !slices.Equal(check.Secrets, set.Status.Secrets) {
		if err := c.Cached.List(ctx, pods, client.InNamespace(key.Namespace), client.MatchingLabels{v1alpha1.LabelSet: key.Name}, kube.Shared); err != nil {
			return err
		}
	}
	was := set.Status
	set.Status = check.Status(set, pods.Items)
	if equality.Semantic.DeepEqual(was, set.Status) {
		return nil
	}
	if err := c.Client.Status().Update(ctx, set); err != nil {
		return err
	}
	is := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible)
	if isWarning(is) && !isWarning(meta.FindStatusCondition(was.Conditions, v1alpha1.ConditionMembersVisible)) {
		event.Emit(c.Events, set, event.ReasonMembersNotVisible, is.Message)
	}
	return nil
}

// isWarning reports whether the condition MembersVisible says that the ACM does not see members, or will not after its restart. It may be nil.
func isWarning(c *metav1.Condition) bool {
	return c != nil && (c.Status == metav1.ConditionFalse || c.Reason == acmrequest.ReasonOldLogin)
}
