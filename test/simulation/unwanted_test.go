package simulation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/apiserver"
)

// A member that waits for its scale-in still votes, and no cap counts it. It dies while another one's delete is refused.
func TestAnApprovalIsNotActedOnOnceAnUnwantedPodIsDown(t *testing.T) {
	ctx := t.Context()
	w := atRest(t, 95, "etcd", 4)
	w.refuse = func(wr apiserver.Write) error {
		if wr.Verb == apiserver.Delete && wr.Kind == "Pod" {
			return errRefused
		}
		return nil
	}
	w.edit(ctx, "db-1 is to restart", func(s *v1alpha1.LiStatefulSetSpec) { s.Restart = &v1alpha1.Restart{ID: "a", Indices: []int32{1}} })
	w.until(ctx, t, "a grant", func() bool { return w.openGrant("db-1") != nil })
	w.scale(ctx, 3)
	w.during(ctx, t, 2*time.Second, func() {})
	w.nodes.crash(ctx, w.pod("db-3"), 100*time.Hour)
	w.until(ctx, t, "news of that", func() bool {
		seen := &corev1.Pod{}
		require.NoError(t, w.operator.cache.Get(ctx, client.ObjectKeyFromObject(w.pod("db-3")), seen))
		return !readyPod(seen)
	})
	w.refuse = nil
	w.settle(ctx, t, patience)
	require.Equal(t, []string{"db-3", "db-1"}, w.watch.removedNames, "two of four are no majority")
}

// The pod is neither there nor wanted, so the ACM has no facts of it. Its removal must not wait for a budget.
func TestALostPodIsScaledInWhileAnotherIsDown(t *testing.T) {
	ctx := t.Context()
	w := begin(t, 96, "etcd")
	w.createSet(ctx, setName, 6, "v1", func(s *v1alpha1.LiStatefulSetSpec) { s.Restore = v1alpha1.RestoreRequireApproval })
	w.settle(ctx, t, patience)
	w.nodes.crash(ctx, w.pod("db-1"), 100*time.Hour)
	w.during(ctx, t, 5*time.Second, func() {})
	w.scale(ctx, 5)
	w.during(ctx, t, 5*time.Second, func() {})
	require.NoError(t, w.API.Client("user").Delete(ctx, w.pod("db-5"), client.GracePeriodSeconds(0)))
	w.until(ctx, t, "the scale-in", func() bool { return w.watch.statefulPod("db-5") == nil })
}

// The cap allows each of these steps. Only the majority stands against the last one.
func TestMajority(t *testing.T) {
	t.Run("a scale-in from three to one stops at two voters", func(t *testing.T) {
		ctx, w := t.Context(), atRest(t, 97, "etcd", 3)
		w.scale(ctx, 1)
		w.during(ctx, t, 2*time.Minute, func() { w.requireInvariants(t) })
		require.Equal(t, []string{"db-2"}, w.watch.removedNames)
	})
}
