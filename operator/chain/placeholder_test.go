package chain

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestPlaceholderOfAnEarlierRelease(t *testing.T) {
	w := newSmallWorld(t).threeUp()
	s := w.statefulPod("db-0")
	for name, owners := range map[string][]metav1.OwnerReference{
		"db-0-place": {*metav1.NewControllerRef(s, v1alpha1.GroupVersion.WithKind("StatefulPod"))},
		"theirs":     nil,
	} {
		require.NoError(t, w.Create(t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
			Namespace: w.ns, Name: name, OwnerReferences: owners, Labels: map[string]string{v1alpha1.LabelPlaceFor: s.Spec.Application},
		}}))
	}
	w.restart()
	w.round()
	require.Nil(t, w.pod("db-0-place"))
	require.NotNil(t, w.pod("theirs"))
}
