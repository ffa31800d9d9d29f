package operation

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
)

func TestPDBWatch(t *testing.T) {
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	cache := fake.NewClientBuilder().WithScheme(scheme)
	for set, tier := range map[string]string{"leaves": "db", "stays": "db", "unselected": "web"} {
		block := &v1alpha1.PodIndex{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: set}, Spec: v1alpha1.PodIndexSpec{Set: set}}
		if set != "stays" {
			block.Spec.Maintenance = []v1alpha1.MaintenanceWish{{Index: 1}}
		}
		labels := map[string]string{"tier": tier, v1alpha1.LabelSet: set, v1alpha1.LabelApplication: set + "-app"}
		cache.WithObjects(block, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: set + "-1", Labels: labels}})
	}
	spent := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: "shop"}}
	spent.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"tier": "db"}}
	open := spent.DeepCopy()
	open.Status.DisruptionsAllowed = 1

	require.True(t, allowsMore.Update(event.UpdateEvent{ObjectOld: spent, ObjectNew: open}))
	require.False(t, allowsMore.Update(event.UpdateEvent{ObjectOld: open, ObjectNew: spent}))
	c := &Controller{deps: kube.Deps{Cached: cache.Build()}}
	require.Equal(t, []reconcile.Request{kube.Request("shop", "leaves-app")}, c.applicationsUnderPDB(t.Context(), open))
}
