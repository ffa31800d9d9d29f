package guard

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	plan "assent.dev/assent/operator/internal/plan/guard"
)

const (
	// searchEvery is how often new pods of a Policy's targets are looked for. A watch would have to cache every pod of the cluster.
	// The eviction webhook holds such a pod meanwhile.
	searchEvery = 5 * time.Second
	// An owner's status is read that often at rest, and during a drain.
	ownersAtRest, ownersInADrain = 30 * time.Second, 2 * time.Second
)

// search queues the groups that have a pod without our labels, for as long as the controller runs.
func (c *Controller) search(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		policies, err := c.deps.Targets.Policies(ctx, "")
		for namespace := range policies.ByNamespace() {
			requests, failed := c.newGroups(ctx, namespace, "")
			for _, r := range requests {
				queue.Add(r)
			}
			err = cmp.Or(err, failed)
		}
		if err != nil && ctx.Err() == nil {
			log.FromContext(ctx).Error(err, "cannot look for the pods that Policies select")
		}
	}, searchEvery)
	return nil
}

// newGroups are those of a namespace, or of one of its Policies, with a pod that is not labeled yet.
func (c *Controller) newGroups(ctx context.Context, namespace, policy string) (requests []reconcile.Request, err error) {
	groups, err := c.deps.Targets.Groups(ctx, namespace)
	unlabeled, errParse := labels.ParseToRequirements("!" + v1alpha1.LabelGuard)
	reads := &kube.Reads{From: c.deps.Live, Namespace: namespace, Err: cmp.Or(err, errParse)}
	for _, p := range groups.Policies {
		selector, err := plan.Targets(p)
		if err != nil || policy != "" && p.Name != policy {
			continue
		}
		pods := kube.List(ctx, reads, &corev1.PodList{}, client.MatchingLabelsSelector{Selector: selector.Add(unlabeled...)}).Items
		for i := range pods {
			if by, name := groups.Of(&pods[i]); by != nil && !slices.Contains(requests, kube.Request(namespace, name)) {
				requests = append(requests, kube.Request(namespace, name))
			}
		}
	}
	return requests, reads.Err
}

// withOwners is when to look again, if the plan says so and the workload's owners may change meanwhile.
func withOwners(in plan.Input, again time.Duration) time.Duration {
	w := in.Workload
	if _, isGroup := w.GroupPods(); !w.Asks() || !isGroup && !slices.ContainsFunc(w.Owners(nil), w.Reads) {
		return again
	}
	every := ownersAtRest
	if slices.ContainsFunc(in.Indexes, func(x v1alpha1.PodIndex) bool { return len(x.Spec.Maintenance) > 0 }) {
		every = ownersInADrain
	}
	return min(cmp.Or(again, every), every)
}
