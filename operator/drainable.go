package main

import (
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/controller/drainable"
	plan "assent.dev/assent/operator/internal/plan/drainable"
)

// addDrainable adds the controllers of the conditions Drainable and DrainableIfEnforced, which run in the leader. They disrupt nothing,
// so they are no links of the chain.
func addDrainable(mgr ctrl.Manager, o *options, r access, acms acm.Connections) error {
	ask := acm.Policies{Cluster: o.cluster, Connections: acms}
	for _, condition := range []plan.Condition{plan.AsItIs, plan.IfEnforced} {
		c := &drainable.Controller{
			Condition: condition, Cached: r.view, Live: mgr.GetAPIReader(), Writer: mgr.GetClient(), Clock: clock.RealClock{},
			Installation: r.installation, Preview: ask.PreviewDrain,
		}
		if err := c.SetupWithManager(mgr); err != nil {
			return err
		}
	}
	return nil
}
