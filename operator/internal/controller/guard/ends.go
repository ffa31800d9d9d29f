package guard

import (
	"context"
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlevent "sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/waitreason"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/guard"
)

// gone is what the watches have seen go since the last reconcile of a name. By that reconcile it may be back.
type gone struct {
	// labels has the UIDs of workloads, and standIns the stand-ins, by their names.
	labels, standIns sync.Map
	// removed has the UIDs of the stand-ins that this controller deletes.
	removed sync.Map
}

// noteGone: a watch by a label reports a workload that loses the label as deleted.
func (c *Controller) noteGone(_ context.Context, e ctrlevent.DeleteEvent, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	request := kube.Request(e.Object.GetNamespace(), e.Object.GetName())
	set, isSet := e.Object.(*v1alpha1.LiStatefulSet)
	switch _, ours := c.gone.removed.LoadAndDelete(e.Object.GetUID()); {
	case !isSet:
		c.gone.labels.Store(request.NamespacedName, e.Object.GetUID())
	case set.StandsIn() && !ours:
		c.gone.standIns.Store(request.NamespacedName, set)
	default:
		return
	}
	c.churn.note(request.Namespace, c.deps.Clock.Now())
	queue.AddAfter(request, c.gatherFor(e.Object, request))
}

func (g *gone) has(key types.NamespacedName) bool {
	_, label := g.labels.Load(key)
	_, standIn := g.standIns.Load(key)
	return label || standIn
}

// tellGone reports the ends that no object shows anymore.
func (c *Controller) tellGone(ctx context.Context, key types.NamespacedName, in plan.Input) {
	if uid, was := c.gone.labels.LoadAndDelete(key); was {
		if why := plan.Interrupted(in, uid.(types.UID)); why != "" {
			c.tellEnd(in, c.withHeld(ctx, in, why))
		}
	}
	if set, was := c.gone.standIns.LoadAndDelete(key); was {
		in.Set = set.(*v1alpha1.LiStatefulSet)
		if why := plan.StandInDeleted(in); why != "" {
			c.tellEnd(in, why)
		}
	}
}

// withHeld adds the Operations that the policy held, if they can be read.
func (c *Controller) withHeld(ctx context.Context, in plan.Input, ended string) string {
	reads := &kube.Reads{From: c.deps.Cached, Namespace: in.Set.Namespace}
	operations := kube.List(ctx, reads, &v1alpha1.OperationList{}, client.MatchingLabels{v1alpha1.LabelSet: in.Set.Name})
	if reads.Err != nil {
		return ended
	}
	held, _ := waitreason.Held(in.Set.Name, operations.Items)
	return ended + "; " + held
}

// regarding is where people look for an event: on the workload, if there still is one.
func regarding(in plan.Input) client.Object {
	if in.Workload != nil {
		return in.Workload.Edited()
	}
	return in.Set
}

func (c *Controller) tellEnd(in plan.Input, why string) {
	event.Emit(c.deps.Events, regarding(in), event.ReasonGuardEnded, why)
	c.deps.Metrics.GuardEnded()
}
