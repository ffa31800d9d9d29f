package upgrade

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// listed is only found on Nodes. Those versions wrote it on all nodes before they made one Pending.
const listed Stage = "listed"

// isOldTaint recognizes their PreferNoSchedule taint. It was on all pending nodes, and so undid the spread of pods over zones.
func isOldTaint(t corev1.Taint) bool { return t.Key == v1alpha1.AnnotationMaintain }

func hasOldTaint(n *corev1.Node) bool { return slices.ContainsFunc(n.Spec.Taints, isOldTaint) }

// migrateMembers reports whether such a version has begun to upgrade the nodes, and then marks the members that it has finished.
// It had no State, and kept a record on each node until that was done. members and nodes have the same order.
func migrateMembers(members []Member, nodes []corev1.Node) (begun bool) {
	for i := range members {
		if hasOldTaint(&nodes[i]) && members[i].Stage != "" && members[i].Stage != listed {
			begun = true
		}
	}
	for i := range members {
		if begun && members[i].Stage == "" {
			members[i].Stage = Done
		}
	}
	return begun
}
