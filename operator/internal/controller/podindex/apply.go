package podindex

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/podindex"
)

// applyPlan deletes ownerless Operations, creates missing ones, writes the reservations to the PodIndex's status, creates the newly
// reserved Operations, and deletes expired ones. It returns how long a postponed status write has to wait.
func (c *Controller) applyPlan(ctx context.Context, in plan.Input, p plan.Plan) (time.Duration, error) {
	if err := c.deleteOperations(ctx, in.Index, p.Ownerless); err != nil {
		return 0, err
	}
	if err := c.createOperations(ctx, in.Index, p.Missing); err != nil {
		return 0, err
	}
	wait, err := c.writeStatus(ctx, in.Index, p)
	if err != nil {
		return 0, err
	}
	if wait == 0 {
		if err := c.createOperations(ctx, in.Index, p.Reserved); err != nil {
			return 0, err
		}
	}
	return wait, c.deleteOperations(ctx, in.Index, p.Expired)
}

// createOperations creates the Operations exactly as reserved. One that exists already is accepted if this very PodIndex owns it.
func (c *Controller) createOperations(ctx context.Context, index *v1alpha1.PodIndex, ops []v1alpha1.Operation) error {
	for i := range ops {
		op := &ops[i]
		err := c.deps.Writer.Create(ctx, op)
		switch {
		case apierrors.IsAlreadyExists(err):
			if err := c.checkOwner(ctx, index, op); err != nil {
				return err
			}
		case err != nil:
			return fmt.Errorf("creating operation %s: %w", op.Name, err)
		default:
			c.created.Note(op)
			if op.Spec.Type != v1alpha1.Disrupt { // a drain creates one for each pod, and Granted or Decision follows at once
				event.OperationCreated(c.deps.Events, index, op)
			}
		}
	}
	return nil
}

// checkOwner returns an AlreadyExists error if the existing Operation of that name is not owned by the PodIndex.
func (c *Controller) checkOwner(ctx context.Context, index *v1alpha1.PodIndex, op *v1alpha1.Operation) error {
	live := &v1alpha1.Operation{}
	if err := c.deps.Live.Get(ctx, client.ObjectKeyFromObject(op), live); err != nil {
		return fmt.Errorf("reading operation %s: %w", op.Name, err)
	}
	if !kube.Owned(live, index.UID) {
		return fmt.Errorf("creating operation %s: %w", op.Name,
			apierrors.NewAlreadyExists(v1alpha1.GroupVersion.WithResource("operations").GroupResource(), op.Name))
	}
	return nil
}

// writeStatus stores the PodIndex's status if the PodIndex is still as it was read: at once when the plan says so, otherwise at most once an
// interval.
func (c *Controller) writeStatus(ctx context.Context, index *v1alpha1.PodIndex, p plan.Plan) (time.Duration, error) {
	if equality.Semantic.DeepEqual(index.Status, p.Status) || onlyProgress(index, p) {
		return 0, nil
	}
	if wait := p.StatusNotBefore.Sub(c.deps.Clock.Now()); wait > 0 {
		return wait, nil
	}
	key := client.ObjectKeyFromObject(index)
	if wait := c.limiter.Wait(key, len(index.Spec.Indices)); wait > 0 && !p.StatusUrgent {
		return wait, nil
	}
	c.limiter.Take(key)
	next := index.DeepCopy()
	next.Status = p.Status
	if err := c.deps.Writer.Status().Update(ctx, next); err != nil {
		return 0, fmt.Errorf("writing the status of pod index %s: %w", index.Name, err)
	}
	return 0, nil
}

// onlyProgress reports whether a large PodIndex's status would only repeat how far its Operations are. That is written with the next
// reservation, or when one ends.
func onlyProgress(index *v1alpha1.PodIndex, p plan.Plan) bool {
	return plan.IsLarge(index) && !p.StatusUrgent && p.Status.Open > 0 && slices.Equal(index.Status.Incarnations, p.Status.Incarnations)
}

// deleteOperations deletes Operations that are still as read: complete ones that were kept long enough, and those that nobody owns.
func (c *Controller) deleteOperations(ctx context.Context, index *v1alpha1.PodIndex, ops []v1alpha1.Operation) error {
	for i := range ops {
		op := &ops[i]
		if err := kube.Delete(ctx, c.deps.Writer, "operation", op); err != nil {
			return err
		}
		event.OperationRemoved(c.deps.Events, index, op)
	}
	return nil
}
