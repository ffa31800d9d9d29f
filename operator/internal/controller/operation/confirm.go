package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/model/approval"
	"assent.dev/assent/operator/internal/model/workload"
	plan "assent.dev/assent/operator/internal/plan/operation"
)

// An application of up to fewPods is listed live before every grant, since one more pod down may cost the quorum. The cache of a
// larger application may lag by lagPerPod for each pod, and by kube.MarksLast at most.
const (
	fewPods   = 64
	lagPerPod = 2 * time.Millisecond
)

// allowedCacheLag returns how old the count of an application's pods may be.
func allowedCacheLag(in plan.Input) time.Duration {
	if in.Size() <= fewPods {
		return 0
	}
	return min(time.Duration(in.Size())*lagPerPod, kube.MarksLast)
}

// confirmInput reports, once for all grants of a reconcile, whether the cache was as new as the API server. The Pods of a large
// application may lag by allowedCacheLag. If the cache was behind, it corrects the input. For a large application it may
// return errReadAll or errAwaitEcho instead. StatefulPods and Operations need no check: this process writes them.
func (c *Controller) confirmInput(ctx context.Context, in *plan.Input, grants []plan.Grant, app *application) (bool, error) {
	sets, err := kube.ByName[v1alpha1.LiStatefulSet](ctx, c.deps.Live, c.deps.Parallel, kube.Keys(in.Sets))
	if err != nil {
		return false, err
	}
	if len(in.Idle) > 0 && plan.Basis(sets) != plan.Basis(in.Sets) {
		return false, errReadAll
	}
	sameSets := kube.Same(in.Sets, sets)
	in.Sets = sets
	sameBlocks, err := c.confirmBlocks(ctx, in)
	switch {
	case err == nil && len(plan.OutdatedBlocks(*in)) > 0:
		return false, errReadAll
	case err != nil, c.podCacheIsFresh(in, app):
		app.echoSentAt = time.Time{}
		return sameSets && sameBlocks, err
	case len(in.Idle) > 0, in.Size() > v1alpha1.BlockSize && !app.readsAll:
		return false, c.sendEcho(ctx, in, grants, app)
	}
	samePods, err := c.confirmPods(ctx, in)
	return sameSets && sameBlocks && samePods, err
}

// confirmBlocks reads live the PodIndexes that may have changed although their set has not, and reports whether the cache had the same.
// Those are the ones of another generation, and those in which a pod is about to leave its node, since maintenance is canceled without an edit.
// So are all PodIndexes of a guarded workload. The live ones replace those in the input.
func (c *Controller) confirmBlocks(ctx context.Context, in *plan.Input) (bool, error) {
	leaving := map[string]bool{}
	for i := range in.Held {
		if h := &in.Held[i]; h.Phase != approval.Acted && (h.Type == v1alpha1.Disrupt || h.Type == v1alpha1.SwapPods) {
			leaving[v1alpha1.PodIndexName(h.Set, h.Index/v1alpha1.BlockSize)] = true
		}
	}
	var sure, unsure []v1alpha1.PodIndex
	for _, x := range in.Indexes {
		provesCurrent := func(s v1alpha1.LiStatefulSet) bool {
			// The desired state of a pod that another controller creates can change without an edit of the set.
			return s.Name == x.Spec.Set && s.Generation == x.Spec.SetGeneration && workload.Of(&s).Creates()
		}
		if !leaving[x.Name] && slices.ContainsFunc(in.Sets, provesCurrent) {
			sure = append(sure, x)
		} else {
			unsure = append(unsure, x)
		}
	}
	live, err := kube.ByName[v1alpha1.PodIndex](ctx, c.deps.Live, c.deps.Parallel, kube.Keys(unsure))
	in.Indexes = slices.Concat(sure, live)
	return kube.Same(unsure, live), err
}

// podCacheIsFresh reports whether the cached Pods are new enough. That takes no request while the operator's own writes of Pods come back through the cache.
func (c *Controller) podCacheIsFresh(in *plan.Input, app *application) bool {
	allowed := allowedCacheLag(*in)
	if in.Size() == 0 {
		return true
	}
	if allowed <= 0 {
		return false
	}
	return onlyAdds(in) || c.deps.Marks.Prove(app.newestPod, c.deps.Clock.Now().Add(-allowed))
}

// confirmPods replaces the input's Pods by a live list, and reports whether the cache had the same.
func (c *Controller) confirmPods(ctx context.Context, in *plan.Input) (bool, error) {
	now := c.deps.Clock.Now()
	live := &corev1.PodList{}
	err := c.deps.Live.List(ctx, live, client.InNamespace(in.Application.Namespace), client.MatchingLabels{v1alpha1.LabelApplication: in.Application.Name})
	if err != nil {
		return false, fmt.Errorf("listing pods: %w", err)
	}
	c.deps.Marks.Note(now, live.ResourceVersion)
	same := kube.Same(in.Pods, live.Items)
	in.Pods = live.Items
	return same, nil
}

// onlyAdds reports whether every approval that may become a grant is for a new pod. No cap counts for those.
func onlyAdds(in *plan.Input) bool {
	return !slices.ContainsFunc(in.Held, func(h approval.Tracked) bool { return h.Phase != approval.Acted && h.Type != v1alpha1.ScaleOut })
}
