package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
)

// placeholders are the Pods that ask the scheduler for a place.
func (w *World) placeholders() []string {
	var names []string
	for _, p := range objects[*corev1.Pod](w, podKind) {
		if p.Labels[v1alpha1.LabelPlaceFor] != "" {
			names = append(names, p.Name)
		}
	}
	return names
}

func TestA07_AllNodesAreClosedAtOnceAndNobodyIsStoppedUntilThereIsANewOne(t *testing.T) {
	for _, quota := range []bool{false, true} {
		t.Run(fmt.Sprintf("no room for placeholders %t", quota), func(t *testing.T) {
			ctx := t.Context()
			w := atRest(t, 197, "default", 3)
			if quota {
				w.refuse = func(wr apiserver.Write) error {
					if wr.Verb == apiserver.Create && wr.Kind == "Pod" && wr.After.GetLabels()[v1alpha1.LabelPlaceFor] != "" {
						return apierrors.NewForbidden(corev1.Resource("pods"), wr.Key.Name, errors.New("exceeded quota: small"))
					}
					return nil
				}
			}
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
			if !quota {
				require.NotEmpty(t, w.placeholders(), "they are what makes an autoscaler add a node")
			}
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
			require.Empty(t, w.placeholders())
		})
	}
}
