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
	plan "assent.dev/assent/operator/internal/plan/policy"
	"assent.dev/assent/proto/quota"
)

// looksAtOnce of one namespace: members that hang must not take the workers of other teams.
const looksAtOnce = 4

// Members writes into the status of an application's sets whether the ACM sees their members, and which Secrets it may read for that.
type Members struct {
	Client client.Client
	// Targets may be nil.
	Targets *kube.Targets
	Clock   clock.PassiveClock
	Events  event.Recorder
	See     func(context.Context, *v1alpha1.LiStatefulSet) plan.Sight
	// next maps a request to the plan.Look that the next one begins with. Losing it only delays a message.
	next     sync.Map
	inFlight quota.Usage
}

// SetupWithManager starts the watches. A Policy's status changes when the ACM has loaded it.
func (c *Members) SetupWithManager(mgr ctrl.Manager) error {
	return builder.ControllerManagedBy(mgr).Named("members").WithOptions(controller.Options{MaxConcurrentReconciles: workers}).
		Watches(&v1alpha1.LiStatefulSet{}, kube.Coalesce(retry, func(o client.Object) []reconcile.Request {
			return []reconcile.Request{kube.Request(o.GetNamespace(), o.(*v1alpha1.LiStatefulSet).ApplicationName())}
		}), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		Watches(&v1alpha1.Policy{}, kube.Coalesce(time.Second, c.under)).Complete(c)
}

// under are the applications that name a Policy.
func (c *Members) under(p client.Object) (requests []reconcile.Request) {
	reads := &kube.Reads{From: c.Client, Namespace: p.GetNamespace()}
	for _, s := range kube.List(context.Background(), reads, &v1alpha1.LiStatefulSetList{}).Items {
		if s.Spec.Policy == p.GetName() {
			requests = append(requests, kube.Request(s.Namespace, s.ApplicationName()))
		}
	}
	return requests
}

// Reconcile looks at one application.
func (c *Members) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if c.inFlight.Take(req.Namespace, 1, looksAtOnce, quota.Unlimited) != nil {
		return reconcile.Result{RequeueAfter: wait.Jitter(retry, 4)}, nil // or all that wait would come back at once
	}
	defer c.inFlight.Release(req.Namespace, 1)
	reads, look := &kube.Reads{From: c.Client, Namespace: req.Namespace}, plan.Look{}
	if begun, known := c.next.LoadAndDelete(req); known {
		look = begun.(plan.Look)
	}
	if look.Sets = kube.SetsOf(ctx, reads, req.Name); len(look.Sets) == 0 {
		return reconcile.Result{}, reads.Err
	}
	look.Sight = c.See(ctx, &look.Sets[0])
	if look.Now = c.Clock.Now(); len(look.Outside) > 0 {
		var err error
		if look.StatefulSets, err = c.Targets.StatefulSets(ctx, req.Namespace); err != nil {
			return reconcile.Result{}, err
		}
		slices.SortFunc(look.StatefulSets, func(a, b metav1.PartialObjectMetadata) int { return strings.Compare(a.Name, b.Name) })
	}
	c.next.Store(req, plan.Look{Troubled: look.Trouble(), Before: look.Sight})
	for i := range look.Sets {
		switch err := c.write(ctx, look, client.ObjectKeyFromObject(&look.Sets[i])); {
		case apierrors.IsConflict(err):
			return reconcile.Result{RequeueAfter: retry}, nil
		case client.IgnoreNotFound(err) != nil:
			return reconcile.Result{}, fmt.Errorf("writing the status of set %s: %w", look.Sets[i].Name, err)
		}
	}
	return reconcile.Result{RequeueAfter: look.Again()}, nil
}

// write reads the set again, since the look took time.
func (c *Members) write(ctx context.Context, look plan.Look, key client.ObjectKey) error {
	set, pods := &v1alpha1.LiStatefulSet{}, &corev1.PodList{}
	if err := c.Client.Get(ctx, key, set); err != nil {
		return err
	}
	if !slices.Equal(look.Secrets, set.Status.Secrets) {
		if err := c.Client.List(ctx, pods, client.InNamespace(key.Namespace), client.MatchingLabels{v1alpha1.LabelSet: key.Name}, kube.Shared); err != nil {
			return err
		}
	}
	was := set.Status
	if set.Status = look.Status(set, pods.Items); equality.Semantic.DeepEqual(was, set.Status) {
		return nil
	}
	if err := c.Client.Status().Update(ctx, set); err != nil {
		return err
	}
	is := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible)
	if is != nil && is.Status == metav1.ConditionFalse && !meta.IsStatusConditionFalse(was.Conditions, is.Type) {
		event.Emit(c.Events, set, event.ReasonMembersNotVisible, is.Message)
	}
	return nil
}
