package snapshot

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// readSuspension marks the guarded sets if the API server shows that Assent is suspended. It drops their status and Operations: the operator
// may be down, so those may describe waits that are over.
func (c *Cluster) readSuspension(ctx context.Context, sets []*Set) {
	at := slices.IndexFunc(sets, func(s *Set) bool { return s.StandsIn() })
	if c.Probes == nil || at < 0 {
		return
	}
	suspended, err := c.Probes.Suspended(ctx, sets[at].Namespace)
	// If the role or the installation has no Inspections, only the operator's record on the set is left.
	canProbe := !apierrors.IsForbidden(err) && !meta.IsNoMatchError(err)
	if err != nil && canProbe {
		c.NoteMissing("whether Assent is suspended: %v", err)
	}
	for _, s := range sets {
		s.Suspended = s.StandsIn() && suspended
		if err != nil {
			s.Suspended = guard.Suspended(s.LiStatefulSet)
		}
		if !s.Suspended {
			continue
		}
		c.Suspended = true
		s.Operations = nil
		s.StatefulPods = nil
		s.Status.Conditions = nil
		s.Status.Cause = nil
		s.Status.Summary = v1alpha1.Summary{State: "Suspended", Since: s.Spec.Guards.SuspendedSince}
	}
}

// LeftBySuspension returns what a person has to check in a guarded set while Assent is suspended.
func (s *Set) LeftBySuspension() []string {
	lines := guard.Leftovers(s.LiStatefulSet, s.Policies)
	if held := guard.HeldForPVCs(s.LiStatefulSet, s.Workload); held != "" {
		return append([]string{held}, lines...)
	}
	return lines
}
