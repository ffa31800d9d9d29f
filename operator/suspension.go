package main

import (
	"context"
	"errors"
	"fmt"

	ctrl "sigs.k8s.io/controller-runtime"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"

	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
)

// addSuspension reads the suspension once before anything acts, and then keeps polling it.
func addSuspension(ctx context.Context, mgr ctrl.Manager) (*kube.Suspension, error) {
	s := &kube.Suspension{Read: func(ctx context.Context) (kube.SuspensionState, error) {
		return kube.ReadSuspension(ctx, mgr.GetAPIReader())
	}}
	s.Poll(ctx)
	if err := errors.Join(mgr.Add(s), ctrlmetrics.Registry.Register(metrics.Suspended(s.Active))); err != nil {
		return nil, fmt.Errorf("adding the poll of the suspension: %w", err)
	}
	return s, nil
}
