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
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/waitreason"
	plan "assent.dev/assent/operator/internal/plan/guard"
)

// deletions records the objects that the watches have reported as deleted, until the next reconcile. By then an object may exist again.
type deletions struct {
	// workloads has the UIDs of workloads that were deleted or lost the label, and standIns has the deleted stand-ins. Both are keyed by name.
	workloads, standIns sync.Map
	// removed has the UIDs of the stand-ins that this controller deletes.
	removed sync.Map
}

// noteDeleted records a deleted workload or stand-in, and queues it. A watch with a label selector also reports a workload that loses
// the label as deleted.
func (c *Controller) noteDeleted(_ context.Context, e ctrlevent.DeleteEvent, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	request := kube.Request(e.Object.GetNamespace(), e.Object.GetName())
	set, isSet := e.Object.(*v1alpha1.LiStatefulSet)
	_, ours := c.deletions.removed.LoadAndDelete(e.Object.GetUID())
	switch {
	case !isSet:
		c.deletions.workloads.Store(request.NamespacedName, e.Object.GetUID())
	case set.StandsIn() && !ours:
		c.deletions.standIns.Store(request.NamespacedName, set)
	default:
		return
	}
	c.churn.noteDeletion(request.Namespace, c.deps.Clock.Now())
	queue.AddAfter(request, c.gatherFor(e.Object, request))
}

// hasUnreported reports whether a deletion of that name waits for reportDeletions.
func (g *deletions) hasUnreported(key types.NamespacedName) bool {
	_, workload := g.workloads.Load(key)
	_, standIn := g.standIns.Load(key)
	return workload || standIn
}

// awaitsDeleteEvent reports whether a stand-in and its workload are gone, and the watch has yet to say so. The pods keep our labels until
// it has, because reportDeletions finds them only by those.
func awaitsDeleteEvent(cached *v1alpha1.LiStatefulSet, live plan.Input) bool {
	return cached.StandsIn() && live.Set == nil && live.Workload == nil
}

// reportDeletions emits an Event for each interruption of the protection that no object shows anymore.
func (c *Controller) reportDeletions(ctx context.Context, key types.NamespacedName, in plan.Input) {
	if uid, was := c.deletions.workloads.LoadAndDelete(key); was {
		if why := plan.Interrupted(in, uid.(types.UID)); why != "" {
			c.reportGuardEnded(in, c.withHeldOperations(ctx, in, why))
		}
	}
	if set, was := c.deletions.standIns.LoadAndDelete(key); was {
		in.Set = set.(*v1alpha1.LiStatefulSet)
		if why := plan.StandInDeleted(in); why != "" {
			c.reportGuardEnded(in, why)
		}
	}
}

// withHeldOperations appends to the message the Operations that the policy held, if they can be read.
func (c *Controller) withHeldOperations(ctx context.Context, in plan.Input, ended string) string {
	reads := &kube.Reads{From: c.deps.Cached, Namespace: in.Set.Namespace}
	operations := kube.List(ctx, reads, &v1alpha1.OperationList{}, client.MatchingLabels{v1alpha1.LabelSet: in.Set.Name})
	if reads.Err != nil {
		return ended
	}
	held, _ := waitreason.DescribeBlockedOperations(in.Set.Name, operations.Items)
	return ended + "; " + held
}

// eventTarget returns the object that users check for Events: the workload if it still exists, otherwise the stand-in.
func eventTarget(in plan.Input) client.Object {
	if in.Workload != nil {
		return in.Workload.Edited()
	}
	return in.Set
}

func (c *Controller) reportGuardEnded(in plan.Input, why string) {
	event.Emit(c.deps.Events, eventTarget(in), event.ReasonGuardEnded, why)
	c.deps.Metrics.GuardEnded()
}
