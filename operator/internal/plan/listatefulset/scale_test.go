package listatefulset

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestScale(t *testing.T) {
	one := intstr.FromInt32(1)
	plan := func(spec policyv1.PodDisruptionBudgetSpec, app string) Scale {
		w := set("db", 3, "app:1").settle()
		spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
		// A PDB that fails to sync keeps the number that it had under the StatefulSet.
		w.PDBs = append(w.PDBs, policyv1.PodDisruptionBudget{Spec: spec, Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 3}})
		return Make(w.Input).Scale
	}
	t.Run("a PDB with an outdated status is counted again", func(t *testing.T) {
		s := plan(policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one}, "db")
		require.Len(t, s.StatefulPods, 1)
		require.EqualValues(t, 3, s.StatefulPods[0].Spec.Replicas)
		require.NotNil(t, s.Pod)
		require.Equal(t, "db-0", s.Pod.Name)
	})
	t.Run("a PDB that does not count a new set is reminded for two minutes", func(t *testing.T) {
		w := set("db", 3, "app:1").settle()
		w.StatefulPods[0].CreationTimestamp, w.StatefulPods[0].Spec.Replicas = metav1.NewTime(noon), 3
		w.PDBs = append(w.PDBs, policyv1.PodDisruptionBudget{Spec: policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one, Selector: &metav1.LabelSelector{}}})
		for p := Make(w.Input); !p.RequeueAt.IsZero(); p = Make(w.Input) {
			require.NotNil(t, p.Scale.Pod)
			w.Pods[0].Annotations = map[string]string{v1alpha1.AnnotationReplicas: p.Scale.Mark}
			require.True(t, Make(w.Input).Scale.Empty())
			w.Now = p.RequeueAt
		}
		require.Equal(t, noon.Add(2*time.Minute), w.Now)
	})
	t.Run("other PDBs cost no write", func(t *testing.T) {
		require.True(t, plan(policyv1.PodDisruptionBudgetSpec{MinAvailable: &one}, "db").Empty())
		require.True(t, plan(policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one}, "web").Empty())
	})
}
