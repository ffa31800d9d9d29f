package cause

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/maintenance"
)

// Node is what matters here of a node.
type Node struct {
	// Annotated: it is marked by the annotation. A mark may also be among the Taints.
	Dead, Cordoned, Annotated bool
	// Lost: it is deleted, or declared out of service.
	Lost bool
	// Retired: its mark is permanent, or an autoscaler is removing it.
	Retired bool
	// Timed: it has a deadline, which would count for its next mark too.
	Timed  bool
	Taints []corev1.Taint
}

// autoscalers are the drainers that are known without a flag.
var autoscalers, _ = maintenance.ParseDrainers(nil) //nolint:errcheck // only the presets are parsed

// NodeOf reads a Node. Its condition Ready is Unknown once the kubelet has been silent for the node controller's grace period.
func NodeOf(n *corev1.Node) Node {
	dead := slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
	})
	_, annotated := n.Annotations[v1alpha1.AnnotationMaintenance]
	_, timed := n.Annotations[v1alpha1.AnnotationMaintenanceDeadline]
	retired := autoscalers.GoesForGood(n)
	return Node{Dead: dead, Retired: retired, Lost: maintenance.Lost(n), Cordoned: n.Spec.Unschedulable, Annotated: annotated, Timed: timed, Taints: n.Spec.Taints}
}

// NodesOf names the nodes that pods are to leave, and those that the unavailable pods are on, or were on last.
func NodesOf(pods []v1alpha1.StatefulPod, operations []v1alpha1.Operation) (names []string) {
	for i := range pods {
		if s := &pods[i].Status; !s.Available && s.Node != "" {
			names = append(names, s.Node)
		}
	}
	for i := range operations {
		if op := &operations[i]; op.Spec.Target.Node != "" && !op.Ended() {
			names = append(names, op.Spec.Target.Node)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// itsNode is a guess where the node may not be read: the usual way to ask for the step.
func (s situation) itsNode() Node {
	node, known := s.Nodes[s.node]
	switch {
	case known, s.op == nil:
	case s.op.Spec.Cause == v1alpha1.CauseMaintenance:
		node.Cordoned, node.Annotated = true, true
	case s.op.Spec.Cause == v1alpha1.CauseEviction:
		node.Cordoned = !slices.ContainsFunc(s.StatefulPods, func(p v1alpha1.StatefulPod) bool {
			if p.Name != s.pod {
				return false
			}
			e, err := maintenance.EvictionOf(&p) // without a record that can be read, a drain is the likely cause
			return err == nil && e != nil && !e.Emptied
		})
	}
	return node
}

// closingTaints are the keys of those that keep the set's pods off the node. Without a Pod to tell what they tolerate, any taint
// of a stranger might be the one that dedicates the node to them.
func (s situation) closingTaints() []string {
	tolerations := []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	if s.actual != nil {
		tolerations = s.actual.Spec.Tolerations
	} else if len(s.Pods) > 0 {
		tolerations = s.Pods[max(0, slices.IndexFunc(s.Pods, func(p corev1.Pod) bool { return p.Name == s.pod }))].Spec.Tolerations
	}
	return maintenance.ClosingTaints(s.itsNode().Taints, tolerations)
}

func (s situation) closed() bool { return s.itsNode().Cordoned || len(s.closingTaints()) > 0 }

func (s situation) editNode(does string, commands ...[]string) Way {
	lines := make([]string, len(commands))
	for i, args := range commands {
		lines[i] = s.Shell.Kubectl("", args...)
	}
	return offer(does, strings.Join(lines, " && "), Right{Verb: "patch", Resource: "nodes", Name: s.node})
}

// unmarking removes the annotations, and the taints with these keys.
func (s situation) unmarking(keys []string) (commands [][]string) {
	if s.itsNode().Annotated {
		commands = append(commands, []string{"annotate", "node", s.node, v1alpha1.AnnotationMaintenance + "-"})
	}
	if s.itsNode().Timed {
		commands = append(commands, []string{"annotate", "node", s.node, v1alpha1.AnnotationMaintenanceDeadline + "-"})
	}
	for _, key := range keys {
		commands = append(commands, []string{"taint", "node", s.node, key + "-"})
	}
	return commands
}

// reopen takes away all that asks the pod to leave the node, or keeps it off. An open node needs nothing.
// An autoscaler would go on without its taint, and delete the node.
func (s situation) reopen(does string) Way {
	if slices.ContainsFunc(s.itsNode().Taints, func(t corev1.Taint) bool { return maintenance.OfAutoscaler(t.Key) }) {
		return Way{}
	}
	keys := s.closingTaints()
	commands := s.unmarking(keys)
	if s.itsNode().Cordoned {
		commands = append(commands, []string{"uncordon", s.node})
	}
	w := s.editNode(does, commands...)
	if slices.ContainsFunc(keys, func(key string) bool { return key != v1alpha1.AnnotationMaintenance }) {
		w.Risk = "whoever set the taint may still need it"
	}
	return w
}

func cordon(s situation) Way { return s.editNode("cordon the node", []string{"cordon", s.node}) }

func unmark(s situation) Way {
	marks := slices.DeleteFunc(s.closingTaints(), func(key string) bool { return key != v1alpha1.AnnotationMaintenance })
	return s.editNode("remove the mark", s.unmarking(marks)...)
}

func openNode(s situation) Way {
	if s.itsNode().Dead {
		return Way{}
	}
	return s.reopen("open node " + s.node + " again, if nobody drains it or works on it")
}

// reopenLast gives an unschedulable Pod the node back that it has left.
func reopenLast(s situation) Way {
	s.node = s.down.Status.Node
	if _, known := s.Nodes[s.node]; !known || !s.closed() {
		return Way{}
	}
	return openNode(s)
}
