package turn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestGatherFor(t *testing.T) {
	inTurn := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{v1alpha1.AnnotationTurn: "{}"}}}
	c := &Controller{}

	c.pods.Store(100)
	require.Equal(t, 100*time.Millisecond, c.gatherFor(inTurn, clusterRequest[0]))

	c.pods.Store(5_000)
	require.Equal(t, time.Second, c.gatherFor(inTurn, clusterRequest[0]))
	require.Equal(t, time.Second, c.gatherFor(&corev1.Pod{}, clusterRequest[0]))
	require.Equal(t, 100*time.Millisecond, c.gatherFor(&corev1.Node{}, clusterRequest[0]), "a drain may begin")
}
