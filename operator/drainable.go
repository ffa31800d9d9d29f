package main

import (
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"assent.dev/assent/operator/internal/acm"
	"assent.dev/assent/operator/internal/controller/drainable"
)

// addDrainable adds the controller of the condition Drainable, which runs in the leader. It disrupts nothing, so it is no link of the chain.
func addDrainable(mgr ctrl.Manager, o *options, r access, acms acm.Connections) error {
	ask := acm.Policies{Cluster: o.cluster, Connections: acms}
	c := &drainable.Controller{Client: mgr.GetClient(), Clock: clock.RealClock{}, Policies: r.policies, Preview: ask.PreviewDrain}
	return c.SetupWithManager(mgr)
}
