package operation

import (
	"context"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	plan "assent.dev/assent/operator/internal/plan/operation"
	"assent.dev/assent/operator/internal/wouldhold"
)

// recordObserved records the stored grants that mode Enforce would have held, with one write for a set. An approval that is never
// granted is no step.
func (c *Controller) recordObserved(ctx context.Context, in plan.Input, grants []plan.Grant) {
	bySet := map[string][]v1alpha1.ObservedStep{}
	for i := range in.Held {
		h := &in.Held[i]
		if h.WouldHold == nil {
			continue
		}
		if at := slices.IndexFunc(grants, func(g plan.Grant) bool { return g.Decision == h.Decision }); at >= 0 && c.recorded(grants[at:at+1]) {
			step := *h.WouldHold
			step.Time, step.Pod, step.PodUID, step.Type = metav1.NewTime(in.Now), h.Pod, h.PodUID, h.Type
			bySet[h.Set] = append(bySet[h.Set], step)
		}
	}
	recorder := wouldhold.Recorder{Live: c.deps.Live, Writer: c.deps.Writer, Events: c.deps.Events}
	for _, set := range slices.Sorted(maps.Keys(bySet)) {
		recorder.Record(ctx, client.ObjectKey{Namespace: in.Application.Namespace, Name: set}, bySet[set]...)
	}
}
