package snapshot

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/diagnose/cause"
	"assent.dev/assent/operator/internal/model/storage"
	"assent.dev/assent/operator/internal/plan/guard"
)

// maxNodes limits how many nodes are read for one set. Each takes a request.
const maxNodes = 20

// readPodsAndNodes reads the set's Pods and nodes. It does so only while a pod is down or has to leave its node, or something blocks the set.
func (c *Cluster) readPodsAndNodes(ctx context.Context, s *Set) error {
	pods := &corev1.PodList{}
	names := cause.NodesOf(s.StatefulPods, s.Operations)
	isDown := func(p v1alpha1.StatefulPod) bool { return !p.Status.Available }
	if len(names) == 0 && s.Status.Cause == nil && !slices.ContainsFunc(s.StatefulPods, isDown) {
		return nil
	}
	if err := c.List(ctx, "pods", pods, client.InNamespace(s.Namespace), client.MatchingLabels{v1alpha1.LabelSet: s.Name}); err != nil {
		return err
	}
	s.pods = pods.Items
	s.nodes = map[string]cause.Node{}
	// The roles view and edit may not read nodes, so start with what the operator has written about a node.
	if root := s.Status.Cause; root != nil {
		if name, ok := strings.CutPrefix(root.Subject, "node/"); ok {
			s.nodes[name] = cause.Node{Dead: root.Code == cause.CodeNodeUnreachable, Cordoned: root.Code == cause.CodeNodeClosed, Lost: root.Code == cause.CodePVCLost}
		}
	}
	for _, name := range names[:min(len(names), maxNodes)] {
		node := &corev1.Node{}
		err := c.Client.Get(ctx, client.ObjectKey{Name: name}, node)
		switch {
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

// Members are the ACM's newest facts about the application's members. The fields are as in cause.Input.
type Members struct {
	Unhealthy  map[string]cause.Sickness
	Conditions map[string]v1alpha1.MemberCondition
}

// Causes returns a Finder for the root causes of the set's waits. If members is nil, the set's status is used.
func (s *Set) Causes(shell cause.Shell, now time.Time, members *Members) *cause.Finder {
	in := s.causeInput(shell, now, members)
	for _, other := range s.Application {
		if other != s {
			in.Siblings = append(in.Siblings, other.causeInput(shell, now, members))
		}
	}
	return cause.New(in)
}

func (s *Set) causeInput(shell cause.Shell, now time.Time, members *Members) cause.Input {
	in := cause.Input{Set: s.LiStatefulSet, StatefulPods: s.StatefulPods, Pods: s.pods, Nodes: s.nodes, Shell: shell, Network: s.Network}
	if members != nil {
		in.Unhealthy = members.Unhealthy
		in.Conditions = members.Conditions
	}
	if w := s.Workload; w != nil {
		in.TopDown = guard.UpdatesTopDown(w) && w.Status.CurrentReplicas > 1 && w.Status.CurrentRevision != w.Status.UpdateRevision
	}
	in.Policies = s.Policies
	in.RejoinUndeclared = s.RejoinUndeclared
	in.RebuildsRefused = s.Status.Cause != nil && s.Status.Cause.RebuildsRefused
	in.Now = now
	for i := range s.Operations {
		if !s.Operations[i].Ended() {
			in.Operations = append(in.Operations, &s.Operations[i])
		}
	}
	return in
}

// LosesLocalDisks reports whether the pod has local disks on a node that is known to be gone, dead or retired, or that is closed to it.
func (s *Set) LosesLocalDisks(pod *v1alpha1.StatefulPod) bool {
	node := s.nodes[pod.Status.Node]
	isUnscheduled := func(p corev1.Pod) bool { return p.Name == pod.Name && p.Spec.NodeName == "" }
	hasLocalDisks := len(storage.LocalPVCs(pod)) > 0
	return hasLocalDisks && (node.Lost || node.Dead || node.Retired || slices.ContainsFunc(s.pods, isUnscheduled))
}
