package operation

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"

	plan "assent.dev/assent/operator/internal/plan/operation"
)

// count is which of an application's approvals may not be acted on anymore.
type count struct {
	overtaken map[string]bool
	// It holds until latest. After more surprises than these it holds until soonest.
	surprises       int64
	soonest, latest time.Time
}

func newCount(in plan.Input, overtaken map[string]bool, surprises int64) count {
	return count{overtaken: overtaken, surprises: surprises, soonest: in.Now.Add(rest(in) / 2), latest: in.Now.Add(lag(in))}
}

func (c count) holds(now time.Time, surprises int64) bool {
	return now.Before(c.latest) && (surprises == c.surprises || now.Before(c.soonest))
}

// StillAllows says whether the caps allow now what a decision approved. Whoever acts on it asks before each try, since others may have
// gone down since it was recorded. That was done on a confirmed look, so what the caches tell of the time since is enough. A large
// application is counted again only after a surprise, or a while. Safe for concurrent use.
func (c *Controller) StillAllows(ctx context.Context, name types.NamespacedName, decision string) (bool, error) {
	app := c.application(name)
	app.looks.Lock()
	defer app.looks.Unlock()
	if surprises := app.pace.surprises.Load(); !app.count.holds(c.deps.Clock.Now(), surprises) {
		in, _, err := c.observe(ctx, name, app)
		if err != nil {
			return false, err
		}
		app.count = newCount(in, plan.Overtaken(in), surprises)
	}
	return !app.count.overtaken[decision], nil
}

// counted keeps what a look has found, before its grants are recorded.
func (app *application) counted(in plan.Input, p plan.Plan) {
	app.looks.Lock()
	defer app.looks.Unlock()
	app.count = newCount(in, p.Overtaken, app.pace.known)
}
