package kube

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func node(name string, unschedulable bool) corev1.Node {
	return corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{Unschedulable: unschedulable}}
}

func TestByName(t *testing.T) {
	a, c := node("a", true), node("c", true)
	live := fake.NewClientBuilder().WithObjects(&c, &a).Build()
	known := []corev1.Node{node("a", false), node("b", false), node("c", false)}
	for _, parallel := range []int{0, 4} {
		now, err := ByName[corev1.Node](t.Context(), live, parallel, Keys(known))
		require.NoError(t, err)
		require.Len(t, now, 2, "b is gone")
		for i, name := range []string{"a", "c"} {
			require.Equal(t, name, now[i].Name)
			require.True(t, now[i].Spec.Unschedulable)
		}
	}
}
