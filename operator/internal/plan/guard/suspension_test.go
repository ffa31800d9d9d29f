package guard

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
)

// suspend stores the suspended stand-in, and returns the plan that has written it.
func suspend(t *testing.T, in *Input) Plan {
	t.Helper()
	in.Suspended = true
	p := Make(*in)
	require.True(t, Suspended(p.StandIn))
	in.Set = p.StandIn
	return p
}

func guardedSet(t *testing.T, change func(*appsv1.StatefulSet)) Input {
	t.Helper()
	in := running(statefulSet(t, change))
	in.Now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	settle(t, &in)
	return in
}

func twoReplicas(s *appsv1.StatefulSet) { s.Spec.Replicas = ptr.To[int32](2) }

func TestSuspension(t *testing.T) {
	t.Run("keeps the labels, drops the StatefulPods and the PDB, and ends", func(t *testing.T) {
		in := guardedSet(t, nil)
		before := in.Set.DeepCopy()
		in.Hold = "" // as a probe would answer
		require.Equal(t, SuspendedText, suspend(t, &in).Suspended)
		require.Equal(t, before.Labels, in.Set.Labels)
		require.Empty(t, in.Set.Spec.Guards.Problem)
		require.Equal(t, v1alpha1.PDBNone, in.Set.Spec.Eviction.PDB)
		require.False(t, NeedsProbes(in))
		require.False(t, DoesAsGranted(in.Workload, in.Set, &in.StatefulPods[0], &in.Pods[0]))

		p := Make(in)
		require.Len(t, p.Removed, 3)
		require.Empty(t, p.Pods)
		in.StatefulPods = nil
		require.Empty(t, Make(in).StatefulPods)

		in.Suspended, in.Hold = false, v1alpha1.HoldByOwner
		require.Zero(t, settle(t, &in))
		require.Equal(t, before, in.Set)
		require.Len(t, in.StatefulPods, 3)
	})

	t.Run("changes one Pod once, after the API server has let go", func(t *testing.T) {
		in := guardedSet(t, nil)
		suspend(t, &in)
		in.StatefulPods = nil
		require.Equal(t, Plan{Again: wakeDelay}, Make(in))
		in.Now = in.Now.Add(wakeDelay)
		p := Make(in)
		require.Len(t, p.Pods, 1)
		*p.Pods[0].From = *p.Pods[0].To
		require.Zero(t, Make(in))
	})

	t.Run("calls a scale-in off before its StatefulPod goes", func(t *testing.T) {
		in := guardedSet(t, twoReplicas)
		require.Equal(t, "0-1", in.Set.Spec.Guards.Indices)
		in.Indexes = make([]v1alpha1.PodIndex, 1)
		in.Indexes[0].Status.Claims = []v1alpha1.Claim{{Type: v1alpha1.ScaleIn, Instances: []v1alpha1.ClaimedInstance{{Index: 2}}}}
		suspend(t, &in)
		require.Equal(t, "0-2", in.Set.Spec.Guards.Indices)
		removesSurplus := func() bool {
			return slices.ContainsFunc(Make(in).Removed, func(s *v1alpha1.StatefulPod) bool { return s.Name == "db-2" })
		}
		require.False(t, removesSurplus())
		in.Indexes[0].Status.Claims = nil
		require.True(t, removesSurplus())
	})

	t.Run("a pod that was scaled in while the operator was down does not come back", func(t *testing.T) {
		for bindings, comesBack := range map[string]bool{"as before": true, "patched since": false} {
			in := guardedSet(t, twoReplicas)
			in.Bindings = "as before"
			settle(t, &in)
			in.Pods, in.Bindings = in.Pods[:2], bindings
			p := Make(in)
			require.Equal(t, comesBack, len(p.Recreations) == 1, bindings)
			require.Equal(t, comesBack, len(p.Removed) == 0, bindings)
		}
	})

	t.Run("reports a scale-in that waits for its PVCs", func(t *testing.T) {
		for retention, waits := range map[appsv1.PersistentVolumeClaimRetentionPolicyType]bool{"Delete": true, "Retain": false} {
			in := guardedSet(t, func(s *appsv1.StatefulSet) {
				twoReplicas(s)
				s.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}}
				s.Spec.PersistentVolumeClaimRetentionPolicy = &appsv1.StatefulSetPersistentVolumeClaimRetentionPolicy{WhenScaled: retention}
			})
			suspend(t, &in)
			require.Equal(t, waits, in.Set.Spec.Guards.Problem != "", retention)
		}
	})

	t.Run("names what preparations have left", func(t *testing.T) {
		in := guardedSet(t, nil)
		undo := &v1alpha1.Call{}
		in.Policies = make(Policies, 1)
		in.Policies[0].Status.Actions = []v1alpha1.ActionRecord{
			{Set: "db", Pod: "db-1", Need: v1alpha1.Need{Action: "leaders.evict"}, Undo: undo},
			{Set: "log", Pod: "log-1", Need: v1alpha1.Need{Action: "leaders.evict"}, Undo: undo},
			{Set: "db", Pod: "db-0", Need: v1alpha1.Need{Action: "flush"}},
		}
		in.Set.Status.RemovedMembers = []v1alpha1.RemovedMember{{Pod: "db-2"}, {Pod: "db-7"}}
		told := suspend(t, &in).Suspended
		require.Regexp(t, "leaders.evict for db-1 is not undone.*removed db-2 from its cluster", told)
		require.NotRegexp(t, "log-1|db-0|db-7", told)
	})
}
