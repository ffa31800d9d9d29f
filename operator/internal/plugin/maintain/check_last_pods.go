package maintain

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/internal/model/podstate"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// lastPodObstacles returns why the node's drain would leave a workload without a Ready pod. It uses the survey in which the node's
// obstacles were just searched. The run tries any other successor: a dry run is another user's request at another time.
// skipped has the State's SkippedWorkloads.
func (u *Upgrade) lastPodObstacles(ctx context.Context, node string, skipped map[upgrade.Workload]int) (sentences []string, err error) {
	s := u.lastSurvey
	last := slices.DeleteFunc(slices.Clone(s.on[node]), func(r *resident) bool { return !podstate.Ready(r.Pod) || !s.hasReadyPodsOnlyOn(r, node) })
	c := u.newChecker(s)
	c.objects.readsAllNamespaces = false
	c.protectsLastPods = true
	doubts := map[string]string{}
	for _, f := range c.checkSuccessors(ctx, last) {
		switch {
		case f.Blocks:
			sentences = append(sentences, f.Message)
		case f.Unknown:
			doubts[f.Owners[0]] = f.Message
		}
	}
	for _, r := range last {
		before, isSkipped := skipped[upgrade.WorkloadOf(r.Pod)]
		doubt := doubts[ownerOf(r)]
		if r.member != nil || !r.successorNeedsNode || (!isSkipped && doubt == "") { // its policy decides about a guarded pod
			continue
		}
		isShort, err := u.lacksReadyPods(ctx, r, before)
		if err != nil {
			return nil, err
		}
		if isShort {
			text := fmt.Sprintf("Node %s has the last Ready pods of %s, whose other pods have not come back. Repair that first. %s", node, ownerOf(r), doubt)
			sentences = append(sentences, strings.TrimSpace(text))
		}
	}
	return slices.Compact(sentences), c.objects.err
}

// lastNodeObstacles returns a sentence for each workload that the upgraded nodes no longer take, and that only this node does. The same
// command would then leave it without any node.
func (s *survey) lastNodeObstacles(node string, state upgrade.State) (sentences []string) {
	isAnother := func(n *corev1.Node) bool { return n.Name != node }
	for _, r := range s.on[node] {
		if !r.successorNeedsNode || slices.ContainsFunc(s.fit.NodesTaking(r.Pod), isAnother) || !state.WasMovedBefore(upgrade.WorkloadOf(r.Pod)) {
			continue
		}
		sentences = append(sentences, fmt.Sprintf("Node %s is the last one that takes the pods of %s. Compare its labels and taints with those of the upgraded nodes.", node, ownerOf(r)))
	}
	return slices.Compact(slices.Sorted(slices.Values(sentences)))
}

// lacksReadyPods reports whether the pod's workload has fewer Ready pods than its owner wants, and than it had before. before is 0 if unknown.
func (u *Upgrade) lacksReadyPods(ctx context.Context, r *resident, before int) (bool, error) {
	w := upgrade.WorkloadOf(r.Pod)
	owners, err := u.readOwners(ctx, []upgrade.Workload{w})
	if err != nil {
		return false, err
	}
	wanted := ptr.Deref(owners[w].Replicas, before)
	if before > 0 {
		wanted = min(wanted, before)
	}
	ready := 0
	for _, pod := range upgrade.PodsOf(u.lastSurvey.podsIn[r.Namespace]) {
		if pod.Workload == w && pod.Ready && !pod.Terminating {
			ready++
		}
	}
	return ready < wanted, nil
}
