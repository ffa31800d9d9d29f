package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/plan/guard"
)

// maxNodes of one set are read, each by a request of its own.
const maxNodes = 20

// readFaults reads Pods and nodes, which matter only while a pod is down or is to leave its node.
func (c *Cluster) readFaults(ctx context.Context, s *Set) error {
	pods, names := &corev1.PodList{}, cause.NodesOf(s.StatefulPods, s.Operations)
	if len(names) == 0 && !slices.ContainsFunc(s.StatefulPods, func(p v1alpha1.StatefulPod) bool { return !p.Status.Available }) {
		return nil
	}
	if err := c.List(ctx, "pods", pods, client.InNamespace(s.Namespace), client.MatchingLabels{v1alpha1.LabelSet: s.Name}); err != nil {
		return err
	}
	s.pods, s.nodes = pods.Items, map[string]cause.Node{}
	if told := s.Status.Cause; told != nil { // the roles view and edit may not read nodes, and the operator may
		if name, ok := strings.CutPrefix(told.Subject, "node/"); ok {
			s.nodes[name] = cause.Node{Dead: told.Code == cause.CodeNodeUnreachable, Cordoned: told.Code == cause.CodeNodeClosed, Lost: told.Code == cause.CodePVCLost}
		}
	}
	for _, name := range names[:min(len(names), maxNodes)] {
		node := &corev1.Node{}
		switch err := c.Client.Get(ctx, client.ObjectKey{Name: name}, node); {
		case apierrors.IsForbidden(err):
			return nil
		case apierrors.IsNotFound(err):
			s.nodes[name] = cause.Node{Lost: true}
		case err != nil:
			return fmt.Errorf("reading node %s: %w", name, err)
		default:
			s.nodes[name] = cause.NodeOf(node)
		}
	}
	return nil
}

// Causes traces the set's waits. Unhealthy is as in cause.Input, and may be nil.
func (s *Set) Causes(shell cause.Shell, unhealthy map[string]cause.Sickness) *cause.Finder {
	in := s.input(shell, unhealthy)
	for _, other := range s.Application {
		if other != s {
			in.Siblings = append(in.Siblings, other.input(shell, unhealthy))
		}
	}
	return cause.New(in)
}

func (s *Set) input(shell cause.Shell, unhealthy map[string]cause.Sickness) cause.Input {
	in := cause.Input{Set: s.LiStatefulSet, StatefulPods: s.StatefulPods, Pods: s.pods, Nodes: s.nodes, Shell: shell, Unhealthy: unhealthy, Network: s.Network}
	if w := s.Workload; w != nil {
		in.TopDown = guard.FromTheTop(w) && w.Status.CurrentReplicas > 1 && w.Status.CurrentRevision != w.Status.UpdateRevision
	}
	in.Policies = s.Policies
	for i := range s.Operations {
		if !s.Operations[i].Ended() {
			in.Operations = append(in.Operations, &s.Operations[i])
		}
	}
	return in
}
