package main

import (
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"

	"assent.dev/assent/operator/internal/controller/upgrade"
)

// addUpgrade adds the controller that cleans up after a crash of kubectl assent maintain. It runs in the leader, and is no link of the chain.
func addUpgrade(mgr ctrl.Manager) error {
	c := &upgrade.Controller{Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Clock: clock.RealClock{}}
	return c.SetupWithManager(mgr)
}
