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
	// ownerPollIdle is how often an owner's status is read, and ownerPollInDrain how often during a drain.
	ownerPollIdle    = 30 * time.Second
	ownerPollInDrain = 2 * time.Second
)

// pollUnlabeledPods queues the groups that have a pod without our labels, for as long as the controller runs.
func (c *Controller) pollUnlabeledPods(ctx context.Context, queue workqueue.TypedRateLimitingInterface[reconcile.Request]) error {
	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		policies, err := c.deps.Targets.Policies(ctx, "")
		for namespace := range policies.ByNamespace() {
			requests, failed := c.unlabeledGroups(ctx, namespace, "")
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

// unlabeledGroups returns the groups with a pod that is not labeled yet: those of one Policy, or of the whole namespace if policy is "".
func (c *Controller) unlabeledGroups(ctx context.Context, namespace, policy string) (requests []reconcile.Request, err error) {
	groups, err := c.deps.Targets.Groups(ctx, namespace)
	unlabeled, errParse := labels.ParseToRequirements("!" + v1alpha1.LabelGuard)
	reads := &kube.Reads{From: c.deps.Live, Namespace: namespace, Err: cmp.Or(err, errParse)}
	for _, p := range groups.Policies {
		selector, err := plan.Targets(p)
		isOtherPolicy := policy != "" && p.Name != policy
		if err != nil || isOtherPolicy {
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

// withOwnerPoll shortens the plan's delay until the next reconcile, if the status of the workload's owners has to be polled.
func withOwnerPoll(in plan.Input, again time.Duration) time.Duration {
	w := in.Workload
	_, isGroup := w.GroupPods()
	if !w.Asks() {
		return again
	}
	if !isGroup && !slices.ContainsFunc(w.Owners(nil), w.Reads) {
		return again
	}
	every := ownerPollIdle
	if slices.ContainsFunc(in.Indexes, func(x v1alpha1.PodIndex) bool { return len(x.Spec.Maintenance) > 0 }) {
		every = ownerPollInDrain
	}
	if again == 0 {
		return every
	}
	return min(again, every)
}
