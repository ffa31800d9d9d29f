package guard

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestAtLimit(t *testing.T) {
	t.Run("replicas", func(t *testing.T) {
		unfit := func(n int32) string {
			return statefulSet(t, func(s *appsv1.StatefulSet) { s.Spec.Replicas = &n }).Unfit()
		}
		require.Empty(t, unfit(maxReplicas))
		require.Equal(t, "spec.replicas: at most 100000 pods can be guarded", unfit(maxReplicas+1))
	})
	t.Run("indices of a stand-in", func(t *testing.T) {
		indices := func(n int) ([]int32, bool) {
			return Indices(&v1alpha1.LiStatefulSet{Spec: v1alpha1.LiStatefulSetSpec{Guards: &v1alpha1.Guards{Indices: fmt.Sprint("1-", n)}}})
		}
		all, _ := indices(maxReplicas)
		require.Equal(t, maxReplicas, len(all)) //nolint:testifylint // Len would print them all
		_, known := indices(maxReplicas + 1)
		require.False(t, known)
	})
}
