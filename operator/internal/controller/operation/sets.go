package operation

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/event"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// writeSets stores this controller's part of the sets' status. It returns when to retry a set that changed meanwhile.
func (c *Controller) writeSets(ctx context.Context, p plan.Plan) (time.Duration, error) {
	var wait time.Duration
	for _, w := range p.Sets {
		err := c.deps.Writer.Status().Update(ctx, w.Set)
		switch {
		case apierrors.IsConflict(err):
			wait = conflictRetry
		case client.IgnoreNotFound(err) != nil:
			return 0, fmt.Errorf("writing the status of set %s: %w", w.Set.Name, err)
		case err == nil && w.Problem != "":
			event.Emit(c.deps.Events, w.Set, event.ReasonPolicyRefused, w.Problem)
		}
	}
	return wait, nil
}
