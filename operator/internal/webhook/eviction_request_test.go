//go:build integration

package webhook

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// unanswered stores a patch, and loses the answer.
type unanswered struct{ client.Client }

func (u unanswered) Patch(ctx context.Context, o client.Object, p client.Patch, opts ...client.PatchOption) error {
	if err := u.Client.Patch(ctx, o, p, opts...); err != nil {
		return err
	}
	return context.DeadlineExceeded
}

// beforeTheCordon is a cache that shows every node open.
type beforeTheCordon struct{ client.Client }

func (b beforeTheCordon) Get(ctx context.Context, key client.ObjectKey, o client.Object, opts ...client.GetOption) error {
	err := b.Client.Get(ctx, key, o, opts...)
	if node, is := o.(*corev1.Node); is {
		node.Spec = corev1.NodeSpec{}
	}
	return err
}

func TestEvictionRequest(t *testing.T) {
	evictOnce := func(fx *fixture, cached, writer client.Client) string {
		e := &evictions{Options{Cached: cached, Live: fx.Client, Writer: writer, Clock: clock.RealClock{}}}
		request := admissionv1.AdmissionRequest{Namespace: fx.ns, Name: "db-0", Object: runtime.RawExtension{Raw: []byte("{}")}}
		require.False(fx, e.Handle(fx.Context(), admission.Request{AdmissionRequest: request}).Allowed)
		return fx.recorded("db-0")
	}
	t.Run("lapses although its write had no answer", func(t *testing.T) {
		fx := newFixture(t)
		fx.pod("db-0", fx.node("n1"), fx.statefulPod("db-0"))
		require.Contains(t, evictOnce(fx, fx.Client, unanswered{fx.Client}), `"lapsed":true`)
	})
	t.Run("holds after a cordon that the cache lacks", func(t *testing.T) {
		fx := newFixture(t)
		node := &corev1.Node{}
		node.Name = fx.node("n1")
		fx.pod("db-0", node.Name, fx.statefulPod("db-0"))
		require.NoError(t, fx.Patch(t.Context(), node, client.RawPatch(client.Merge.Type(), []byte(`{"spec":{"unschedulable":true}}`))))
		eviction := evictOnce(fx, beforeTheCordon{fx.Client}, fx.Client)
		require.Contains(t, eviction, `"emptied":true`)
		require.NotContains(t, eviction, "lapsed")
	})
}
