package snapshot

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/guard"
)

// readSuspension marks the guarded sets if the API server says that Assent is suspended. The operator may be down, so their status
// and their Operations may tell of waits that are over. Those are left out.
func (c *Cluster) readSuspension(ctx context.Context, sets []*Set) {
	at := slices.IndexFunc(sets, func(s *Set) bool { return s.StandsIn() })
	if c.Probes == nil || at < 0 {
		return
	}
	suspended, err := c.Probes.Suspended(ctx, sets[at].Namespace)
	// A role or an installation without Inspections leaves only the operator's word.
	askable := !apierrors.IsForbidden(err) && !meta.IsNoMatchError(err)
	if err != nil && askable {
		c.Lack("whether Assent is suspended: %v", err)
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
		s.Operations, s.StatefulPods, s.Status.Conditions, s.Status.Cause = nil, nil, nil, nil
		s.Status.Summary = v1alpha1.Summary{State: "Suspended", Since: s.Spec.Guards.SuspendedSince}
	}
}

// LeftBySuspension describes what a person has to know of a guarded set while Assent is suspended.
func (s *Set) LeftBySuspension() []string {
	lines := guard.Leftovers(s.LiStatefulSet, s.Policies)
	if held := guard.HeldForPVCs(s.LiStatefulSet, s.Workload); held != "" {
		return append([]string{held}, lines...)
	}
	return lines
}
