package scenario

import (
	"context"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Resumed are the times from the ACM's return until an Operation shows a decision of the policy, and a granted step.
type Resumed struct{ Decided, Granted time.Duration }

// returnOfTheACM starts the ACM, and measures how soon the policy decides about the waiting update, and how soon a step is
// granted. The two differ by leader.settle_seconds: etcd does not tell a new ACM for how long its leader has led.
// The times never fail a run, because they depend on the machine.
func (r *Run) returnOfTheACM(ctx context.Context, previousUpdate string) error {
	r.rec.Say("-- the ACM is started; it loads its bundles and runs their tests")
	started := time.Now()
	if err := r.s.StartACM(ctx); err != nil {
		return err
	}
	ready := time.Now()
	r.rec.Say("-- the ACM is back: ready after %.1f s", ready.Sub(started).Seconds())
	granted := func(in v1alpha1.InstanceStatus) bool { return in.State.InFlight() || in.State == v1alpha1.Succeeded }
	decided := func(in v1alpha1.InstanceStatus) bool { return granted(in) || hasReason(in, isPolicy) }
	if _, err := r.instance(ctx, previousUpdate, "the policy to decide", decided); err != nil {
		return err
	}
	r.resumed.Decided = time.Since(ready)
	r.rec.Say("-- the policy decides again %.1f s after the ACM's return", r.resumed.Decided.Seconds())
	if _, err := r.instance(ctx, previousUpdate, "a step to be granted", granted); err != nil {
		return err
	}
	r.resumed.Granted = time.Since(ready)
	r.rec.Say("-- a step is granted %.1f s after the ACM's return", r.resumed.Granted.Seconds())
	return nil
}
