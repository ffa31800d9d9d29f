package maintain

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/internal/plan/turn"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

// readInput reads the planner's input. What decides whether a command may start is read last.
func (r *run) readInput(ctx context.Context) (in upgrade.Input, err error) {
	in = upgrade.Input{
		State: r.state, Memory: r.memory, Lease: r.leaseKey().String(), Selector: r.Selector, Deadline: r.Deadline, HasCheck: r.Check != nil,
		MaxNodes:  r.maxNodesOf(len(r.state.Members)),
		Obstacles: r.obstacles, Holds: r.holds, Jobs: map[types.UID]upgrade.Job{}, Pods: map[types.UID][]upgrade.Pod{},
	}
	for uid, j := range r.jobs {
		in.Jobs[uid] = j.status()
	}
	switch {
	case r.needsSurvey:
		in.Survey, err = r.surveyCluster(ctx)
	case in.NeedsPendingPods():
		in.PendingPods, err = r.listPendingPods(ctx)
	}
	if err != nil {
		return in, err
	}
	in.Nodes, err = r.listMembers(ctx, r.state.Members)
	if err != nil {
		return in, err
	}
	in.Nodes = slices.DeleteFunc(in.Nodes, r.isBystander)
	for i := range in.Nodes {
		n := &in.Nodes[i]
		if !in.NeedsPods(n) {
			continue
		}
		pods := &corev1.PodList{}
		if err := r.Client.List(ctx, pods, client.MatchingFields{"spec.nodeName": n.Name}); err != nil {
			return in, fmt.Errorf("listing the pods of node %s: %w", n.Name, err)
		}
		in.Pods[n.UID] = upgrade.PodsOf(pods.Items)
	}
	in.Now = r.Clock.Now()
	return in, nil
}

// isBystander reports whether the pool is named, and the node is neither in it nor new enough to be a successor.
func (r *run) isBystander(n corev1.Node) bool {
	if r.choice().includes(&n) || len(r.Names) == 0 {
		return false
	}
	isMember := slices.ContainsFunc(r.state.Members, func(m upgrade.Member) bool { return m.UID == n.UID })
	return !isMember && !n.CreationTimestamp.After(r.lease.createdAt().Time)
}

func (u *Upgrade) listPendingPods(ctx context.Context) ([]upgrade.Pod, error) {
	pods := &corev1.PodList{}
	// The API server's cache will do: a survey confirms the answer before a node is taken.
	fromCache := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	if err := u.Client.List(ctx, pods, fromCache, client.MatchingFields{"status.phase": string(corev1.PodPending)}); err != nil {
		return nil, fmt.Errorf("listing the pods that are Pending: %w", err)
	}
	return upgrade.PodsOf(pods.Items), nil
}

func (u *Upgrade) listNodes(ctx context.Context, selector labels.Selector) ([]corev1.Node, error) {
	list := &corev1.NodeList{}
	if err := u.Client.List(ctx, list, client.MatchingLabelsSelector{Selector: selector}); err != nil {
		return nil, fmt.Errorf("listing nodes: %w", err)
	}
	return list.Items, nil
}

// listMembers returns the selected nodes. If a member is not among them, it returns all nodes: a command may change labels.
func (u *Upgrade) listMembers(ctx context.Context, members []upgrade.Member) ([]corev1.Node, error) {
	nodes, err := u.listNodes(ctx, u.Selector)
	if err != nil {
		return nil, err
	}
	selected := make(map[types.UID]bool, len(nodes))
	for i := range nodes {
		selected[nodes[i].UID] = true
	}
	if slices.ContainsFunc(members, func(m upgrade.Member) bool { return !selected[m.UID] }) {
		return u.listNodes(ctx, labels.Everything())
	}
	return nodes, nil
}

// surveyCluster reads the whole cluster for the planner, which needs that to choose the next nodes.
func (r *run) surveyCluster(ctx context.Context) (*upgrade.Survey, error) {
	s, err := r.readSurvey(ctx)
	if err != nil {
		return nil, err
	}
	remaining := r.state.RemainingNodes()
	r.leaders.refresh(ctx, r.ReadRoles, s, remaining)
	if r.Clock.Since(s.Now) >= surveyMaxAge/2 { // the ACM was slow, and the obstacles are still to be searched in this survey
		s, err = r.readSurvey(ctx)
		if err != nil {
			return nil, err
		}
	}
	outcomes, err := r.readOutcomes(ctx, s, r.state)
	if err != nil {
		return nil, err
	}
	picker := s.pickerFor(remaining, &r.leaders)
	outcomes.Pick = func(taken, pending []string, count int) []string {
		r.chooseOrder(picker, remaining, len(taken)+count)
		return picker.Pick(taken, picker.InOrder(taken, pending), count)
	}
	outcomes.Prefer = func(taken []string) upgrade.Preference { return s.preference(picker.Done, remaining, taken) }
	return outcomes, nil
}

// readOutcomes returns the part of a Survey that shows whether the moved workloads are whole.
func (u *Upgrade) readOutcomes(ctx context.Context, s *survey, state upgrade.State) (*upgrade.Survey, error) {
	pods := upgrade.WithStoppedPods(upgrade.PodsOf(s.Pods), s.StatefulPods)
	owners, err := u.readOwners(ctx, state.ShortWorkloads(pods))
	return &upgrade.Survey{
		Pods:           pods,
		Owners:         owners,
		DaemonSets:     upgrade.NodesOfDaemonSets(s.Nodes, s.Pods, s.daemonSets),
		UnreadyDaemons: upgrade.UnreadyDaemons(s.Nodes, s.Pods, s.daemonSets),
	}, err
}

// chooseOrder gives the Picker the order that the dry run would choose. That takes rehearsals of the whole upgrade, so the run keeps
// its first choice.
func (r *run) chooseOrder(picker *turn.Picker, remaining []string, atOnce int) {
	if r.order == nil && len(picker.Databases) > 0 {
		picker.Waves(remaining, atOnce)
		r.order = new(picker.Order)
	}
	picker.Order = ptr.Deref(r.order, turn.ByZone)
}
