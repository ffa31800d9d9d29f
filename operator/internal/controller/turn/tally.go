package turn

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/event"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/plan/maintenance"
	plan "assent.dev/assent/operator/internal/plan/turn"
)

// tally counts what happens between two looks. A new leader starts from zero.
type tally struct {
	deps  kube.Deps
	asked []plan.Asked
	at    time.Time
}

// count adds the time for which sets have held nodes, and the pods that went while they still waited.
func (t *tally) count(ctx context.Context, asked []plan.Asked, now time.Time) (err error) {
	still, counted := make(map[types.UID]bool, len(asked)), map[[3]string]bool{}
	for _, a := range asked {
		still[a.UID] = true
	}
	before, passed := t.asked, now.Sub(t.at)
	t.asked, t.at = asked, now
	for _, a := range before {
		if key := [3]string{a.Node, a.Namespace, a.Set}; a.Code != "" && !counted[key] {
			counted[key] = true
			t.deps.Metrics.Blocked(a.Namespace, a.Set, a.Code, passed.Seconds())
		}
		if !still[a.UID] {
			err = errors.Join(err, t.countForced(ctx, a))
		}
	}
	return err
}

// countForced is about a pod that waits no longer. It may have been approved, or its drain called off.
func (t *tally) countForced(ctx context.Context, a plan.Asked) error {
	// The grant is written before the Pod is deleted, so only the cache of StatefulPods could hide it.
	reads, live := &kube.Reads{From: t.deps.Cached, Namespace: a.Namespace}, &kube.Reads{From: t.deps.Live, Namespace: a.Namespace}
	s, pod, node := &v1alpha1.StatefulPod{}, &corev1.Pod{}, &corev1.Node{}
	granted := func(from *kube.Reads) bool {
		return !from.Get(ctx, a.Pod, s) || s.Spec.Grant != nil && s.Spec.Grant.PodUID == string(a.UID)
	}
	exists, err := kube.Get(ctx, t.deps.Cached, types.NamespacedName{Name: a.Node}, node, kube.Shared)
	if err != nil {
		return err
	}
	runs := exists && !maintenance.Lost(node) && reads.Get(ctx, a.Pod, pod) && pod.UID == a.UID && pod.DeletionTimestamp == nil && pod.Status.Phase != corev1.PodFailed
	if runs || granted(reads) || granted(live) {
		return errors.Join(reads.Err, live.Err)
	}
	t.deps.Metrics.TakenByForce(a.Namespace, a.Set)
	event.Emit(t.deps.Events, s, event.ReasonTakenByForce, fmt.Sprintf("the pod went without an approval, while it waited to leave node %s", a.Node))
	return nil
}
