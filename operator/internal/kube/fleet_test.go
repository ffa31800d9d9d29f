package kube

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestQueuePriority(t *testing.T) {
	q := priorityqueue.New[reconcile.Request]("test")
	defer q.ShutDown()
	h := Coalesce(0, func(o client.Object) []reconcile.Request { return []reconcile.Request{Request("ns", o.GetName())} })
	priority := func(kind v1alpha1.OperationType, atStart bool) int {
		op := &v1alpha1.Operation{ObjectMeta: metav1.ObjectMeta{Name: "op"}, Spec: v1alpha1.OperationSpec{Type: kind}}
		h.Create(t.Context(), event.CreateEvent{Object: op, IsInInitialList: atStart}, q)
		r, p, _ := q.GetWithPriority()
		q.Done(r)
		return p
	}
	require.Greater(t, priority(v1alpha1.ScaleOut, false), priority(v1alpha1.Deployment, false))
	require.Greater(t, priority(v1alpha1.Deployment, false), priority(v1alpha1.ScaleOut, true))
}

func TestRateLimiterGlobalLimit(t *testing.T) {
	clock := clocktesting.NewFakePassiveClock(time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC))
	limiter, key := NewRateLimiter(clock, time.Second), types.NamespacedName{Name: "db"}
	limiter.Take(key)
	for _, want := range []time.Duration{crowdedRetry, 0} {
		clock.SetTime(clock.Now().Add(crowdedInterval / 2))
		require.Zero(t, limiter.Wait(key, 0), "alone")
		for other := range globalBurst {
			limiter.Take(types.NamespacedName{Name: strconv.Itoa(other)})
		}
		require.Equal(t, want, limiter.Wait(key, 0))
	}
}
