package simulation

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAllNodesAreClosedAtOnceAndNobodyIsStoppedUntilThereIsANewOne(t *testing.T) {
	ctx := t.Context()
	w := atRest(t, 197, "default", 3)
	before := w.podUIDs()
	w.watch.maxDown, w.watch.deletions = 0, 0
	for i := range machines {
		w.machineEdit(ctx, fmt.Sprintf("n%d", i), "cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
	}
	evict := func() {
		for _, name := range slices.Sorted(maps.Keys(before)) { // in a map's order, the seed would not fix the run
			if p := w.pod(name); p != nil && p.UID == before[name] && p.DeletionTimestamp == nil {
				w.evict(ctx, name)
			}
		}
	}
	for range 10 {
		evict()
		w.during(ctx, t, 30*time.Second, func() {})
	}
	require.Zero(t, w.watch.deletions)
	var reasons []string
	for _, op := range objects[*v1alpha1.Operation](w, operationKind) {
		if op.Spec.Type == v1alpha1.Disrupt && op.Status.CompletedAt == nil { // one may have been withdrawn and made again
			reasons = append(reasons, op.Status.Reason)
		}
	}
	require.Equal(t, slices.Repeat([]string{"node.no_place"}, 3), reasons)
	w.replaceOperator()

	w.addMachine(ctx, "new", "a")
	w.until(ctx, t, "all pods on the new node", func() bool {
		for name := range before {
			if p := w.pod(name); p == nil || p.Spec.NodeName != "new" || !readyPod(p) {
				return false
			}
		}
		return true
	})
	w.during(ctx, t, 2*time.Minute, func() {})
	require.Equal(t, 3, w.watch.deletions)
	require.Equal(t, 1, w.watch.maxDown, "one by one")
}

// An autoscaler adds a node only for a Pod that is Pending.
func TestClosedNodes(t *testing.T) {
	closeAll := func(w *World) {
		for i := range machines {
			w.machineEdit(t.Context(), fmt.Sprintf("n%d", i), "cordoned", func(n *corev1.Node) { n.Spec.Unschedulable = true })
		}
		w.during(t.Context(), t, 5*time.Second, func() {}) // the caches catch up
	}
	pending := func(w *World) func() bool {
		return func() bool { p := w.pod("db-1"); return p != nil && p.Spec.NodeName == "" }
	}
	t.Run("one pod leaves in the end, and names no node", func(t *testing.T) {
		ctx := t.Context()
		w := atRest(t, 197, "default", 3)
		closeAll(w)
		w.evict(ctx, "db-1")
		w.during(ctx, t, 9*time.Minute, func() { require.False(t, pending(w)()) })
		w.until(ctx, t, "a Pending Pod", pending(w))
		require.Nil(t, w.pod("db-1").Spec.Affinity.NodeAffinity)
	})
	t.Run("a Pending Pod returns to its node once the mark is gone", func(t *testing.T) {
		ctx := t.Context()
		w := atRest(t, 197, "default", 3)
		closeAll(w)
		w.machineEdit(ctx, "n1", "marked and open", func(n *corev1.Node) {
			n.Spec.Unschedulable, n.Annotations = false, map[string]string{v1alpha1.AnnotationMaintenance: "temporary"}
		})
		w.during(ctx, t, 9*time.Minute, func() {})
		w.until(ctx, t, "a Pending Pod", pending(w))
		w.during(ctx, t, time.Minute, func() { require.True(t, pending(w)(), "it avoids the marked node") })
		w.mark(ctx, "n1", "")
		w.until(ctx, t, "the pod on its node", func() bool { return w.watch.readyOf("db-1") && w.pod("db-1").Spec.NodeName == "n1" })
	})
}
