package statefulpod

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	plan "assent.dev/assent/operator/internal/plan/statefulpod"
)

// writeStatus stores the planned status if it is worth a write, and emits Events about what is new. After a conflict it returns when to retry.
func (c *Controller) writeStatus(ctx context.Context, in plan.Input, p plan.Plan) (time.Duration, error) {
	if !p.WriteStatus || in.StatefulPod.DeletionTimestamp != nil {
		return 0, nil
	}
	next := in.StatefulPod.DeepCopy()
	next.Status = p.Status
	err := c.deps.Writer.Status().Update(ctx, next)
	switch {
	case apierrors.IsConflict(err):
		return conflictRetry, nil
	case apierrors.IsNotFound(err):
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("writing the status of StatefulPod %s: %w", next.Name, err)
	}
	c.deps.StatefulPods.Note(next)
	c.emitStatusEvents(ctx, in.StatefulPod, next, p)
	c.deps.Traces.Reported(ctx, in.StatefulPod, next)
	return 0, nil
}

// emitStatusEvents emits an Event if the new status shows a lost Pod, an impossible step, or a new reason to wait.
func (c *Controller) emitStatusEvents(ctx context.Context, before, after *v1alpha1.StatefulPod, p plan.Plan) {
	lost := meta.FindStatusCondition(after.Status.Conditions, v1alpha1.ConditionPodLost)
	if meta.IsStatusConditionTrue(after.Status.Conditions, v1alpha1.ConditionPodLost) &&
		!meta.IsStatusConditionTrue(before.Status.Conditions, v1alpha1.ConditionPodLost) && !c.setIsGone(ctx, after) {
		event.Emit(c.deps.Events, after, event.ReasonPodLost, lost.Message)
	}
	if after.Status.Impossible != before.Status.Impossible && p.Impossible != "" {
		event.NotDone(c.deps.Events, after, after.Status.Impossible, p.Impossible)
	}
	waits := p.Wait != "" || c.creation.get(client.ObjectKeyFromObject(after)).Text != ""
	if waits && before.Status.Message != after.Status.Message {
		event.Emit(c.deps.Events, after, event.ReasonPodWaits, after.Status.Message)
	}
}

// setIsGone reports whether the StatefulPod's set is gone, so that its Pod only seems lost: when a workload is no longer guarded, its
// Pods lose Assent's labels and leave the cache.
func (c *Controller) setIsGone(ctx context.Context, spod *v1alpha1.StatefulPod) bool {
	set, err := c.ownerOf(ctx, c.deps.Live, spod)
	return err == nil && set == nil && len(spod.OwnerReferences) > 0
}
