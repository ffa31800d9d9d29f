package guard

import (
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// restarted is a guarded set whose db-0 was deleted under a grant, and is back without our labels.
func restarted(t *testing.T) Input {
	t.Helper()
	in := running(statefulSet(t, nil))
	settle(t, &in)
	in.StatefulPods[0].Spec.Grant, in.StatefulPods[0].Spec.Restart = &v1alpha1.Grant{Decision: "d1"}, "old-uid"
	in.Pods[0] = running(in.Workload).Pods[0]
	return in
}

func TestSuccessorLabels(t *testing.T) {
	t.Run("are what the controller would patch", func(t *testing.T) {
		in := restarted(t)
		labels := SuccessorLabels(in.Set, &in.StatefulPods[0], &in.Pods[0])
		require.Equal(t, Make(in).Pods[0].To.Labels, labels)
		require.Equal(t, "old-uid", labels[v1alpha1.LabelRestart])
	})
	for name, change := range map[string]func(*Input){
		"a finished grant":        func(in *Input) { in.StatefulPods[0].Status.Finished = "d1" },
		"a scale-in":              func(in *Input) { in.StatefulPods[0].Spec.State = v1alpha1.Stopped },
		"another revision":        func(in *Input) { in.Pods[0].Labels[appsv1.ControllerRevisionHashLabelKey] = "db-b" },
		"a recreated StatefulSet": func(in *Input) { in.Pods[0].OwnerReferences[0].UID = "other" },
		"another kind":            func(in *Input) { in.Pods[0].OwnerReferences[0].APIVersion = "apps.kruise.io/v1beta1" },
		"no owner":                func(in *Input) { in.Pods[0].OwnerReferences = nil },
		"a recreated stand-in":    func(in *Input) { in.Set.UID = "other" },
		"an incomplete guard":     func(in *Input) { in.Set.Annotations = nil },
	} {
		t.Run("are none with "+name, func(t *testing.T) {
			in := restarted(t)
			change(&in)
			require.Nil(t, SuccessorLabels(in.Set, &in.StatefulPods[0], &in.Pods[0]))
		})
	}
}

func TestOnlyWaits(t *testing.T) {
	in := restarted(t)
	require.False(t, Make(in).OnlyWaits, "a Pod is to be labeled")
	in.Pods, in.StatefulPods[0].Status.Available = in.Pods[1:], true
	require.Equal(t, Plan{Again: podRetry, OnlyWaits: true}, Make(in))
	in.EvictionProblem = NoEvictionRule
	require.Equal(t, Plan{Again: podRetry}, settle(t, &in))
}

func TestUnlabeledPVC(t *testing.T) {
	in := running(statefulSet(t, func(s *appsv1.StatefulSet) {
		s.Spec.VolumeClaimTemplates = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}}}
	}))
	mounted := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "shared"}
	in.Pods[0].Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: mounted}}}
	require.Zero(t, settle(t, &in), "that claim is not the set's")
	mounted.ClaimName = "data-db-0"
	require.Equal(t, Plan{Again: problemRetry}, Make(in))
	in.PVCs = []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data-db-0"}}}
	require.Len(t, Make(in).PVCs, 1)
}
