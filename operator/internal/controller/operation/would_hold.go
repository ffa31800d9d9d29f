package operation

import (
	"context"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/wouldhold"
)

// recordObserved counts the stored grants of a Policy in mode Observe, with one write for a set. An approval that is never
// granted is no step.
func (c *Controller) recordObserved(ctx context.Context, in plan.Input, grants []plan.Grant) {
	if len(grants) == 0 {
		return
	}
	bySet := map[string][]wouldhold.Step{}
	for i := range in.Held {
		h := &in.Held[i]
		if h.WouldHold == nil && !c.hasModeObserve(ctx, in.Application.Namespace, h.Policy) {
			continue
		}
		at := slices.IndexFunc(grants, func(g plan.Grant) bool { return g.Decision == h.Decision })
		if at < 0 || !c.allGrantsStored(grants[at:at+1]) {
			continue
		}
		step := wouldhold.Step{ID: h.Operation}
		if h.WouldHold != nil {
			step.ObservedStep = *h.WouldHold
		}
		step.Time = metav1.NewTime(in.Now)
		step.Pod = h.Pod
		step.PodUID = h.PodUID
		step.Type = h.Type
		bySet[h.Set] = append(bySet[h.Set], step)
	}
	recorder := wouldhold.Recorder{Live: c.deps.Live, Writer: c.deps.Writer, Events: c.deps.Events}
	for _, set := range slices.Sorted(maps.Keys(bySet)) {
		recorder.Record(ctx, client.ObjectKey{Namespace: in.Application.Namespace, Name: set}, bySet[set]...)
	}
}

// hasModeObserve reports whether the name is that of a Policy in mode Observe. A plain approval does not show the mode.
func (c *Controller) hasModeObserve(ctx context.Context, namespace, name string) bool {
	if c.deps.Targets == nil {
		return false
	}
	p := &v1alpha1.Policy{}
	err := c.deps.Targets.Cache.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, p, kube.Shared)
	return err == nil && p.Spec.Mode == v1alpha1.PolicyObserve
}
