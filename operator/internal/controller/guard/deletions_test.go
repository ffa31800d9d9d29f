package guard

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	ctrlevent "sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/kube"
	"assent.dev/assent/operator/internal/metrics"
)

func TestOrphanedPodsAreReportedAlthoughTheWatchIsLate(t *testing.T) {
	standIn := &v1alpha1.LiStatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db", UID: "stand-in"},
		Spec: v1alpha1.LiStatefulSetSpec{
			Policy: "orders",
			Guards: &v1alpha1.Guards{Kind: "StatefulSet", Hold: v1alpha1.HoldByTarget, TargetedBy: "orders"},
		},
	}
	orphan := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: "shop",
		Name:      "db-0",
		Labels:    map[string]string{v1alpha1.LabelGuard: "by-target", v1alpha1.LabelSet: "db"},
	}}
	scheme := runtime.NewScheme()
	require.NoError(t, corev1.AddToScheme(scheme))
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	cache := fake.NewClientBuilder().WithScheme(scheme).WithObjects(standIn, orphan).Build()
	server := fake.NewClientBuilder().WithScheme(scheme).WithObjects(orphan).Build()
	counters, err := metrics.New(nil)
	require.NoError(t, err)
	recorder := events.NewFakeRecorder(10)
	c := New(kube.Deps{Cached: cache, Live: server, Writer: server, Clock: clock.RealClock{}, Events: recorder, Metrics: counters}, Options{})
	queue := workqueue.NewTypedRateLimitingQueue(workqueue.DefaultTypedControllerRateLimiter[reconcile.Request]())
	defer queue.ShutDown()

	_, err = c.Reconcile(t.Context(), kube.Request("shop", "db"))
	require.NoError(t, err)
	require.NoError(t, cache.Delete(t.Context(), standIn))
	c.noteDeleted(t.Context(), ctrlevent.DeleteEvent{Object: standIn}, queue)
	_, err = c.Reconcile(t.Context(), kube.Request("shop", "db"))
	require.NoError(t, err)

	require.Len(t, recorder.Events, 1)
	require.Contains(t, <-recorder.Events, "policy orders no longer decides when a pod of db may go: the StatefulSet was deleted without its pods")
	require.NoError(t, server.Get(t.Context(), client.ObjectKeyFromObject(orphan), orphan))
	require.Empty(t, orphan.Labels)
}
