package listatefulset

import (
	"testing"

	"github.com/stretchr/testify/require"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestScale(t *testing.T) {
	one := intstr.FromInt32(1)
	plan := func(spec policyv1.PodDisruptionBudgetSpec, app string) Scale {
		w := set("db", 3, "app:1").settle()
		spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
		// A PDB that fails to sync keeps the number that it had under the StatefulSet.
		w.Budgets = append(w.Budgets, policyv1.PodDisruptionBudget{Spec: spec, Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 3}})
		return Make(w.Input).Scale
	}
	t.Run("a PDB with an outdated status is counted again", func(t *testing.T) {
		s := plan(policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one}, "db")
		require.Len(t, s.StatefulPods, 1)
		require.EqualValues(t, 3, s.StatefulPods[0].Spec.Replicas)
		require.NotNil(t, s.Pod)
		require.Equal(t, "db-0", s.Pod.Name)
	})
	t.Run("other PDBs cost no write", func(t *testing.T) {
		require.True(t, plan(policyv1.PodDisruptionBudgetSpec{MinAvailable: &one}, "db").Empty())
		require.True(t, plan(policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one}, "web").Empty())
	})
}
