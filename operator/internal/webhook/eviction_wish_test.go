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

func TestWish(t *testing.T) {
	evictOnce := func(w *world, cached, writer client.Client) string {
		e := &evictions{Options{Cached: cached, Live: w.Client, Writer: writer, Clock: clock.RealClock{}, Nodes: true}}
		request := admissionv1.AdmissionRequest{Namespace: w.ns, Name: "db-0", Object: runtime.RawExtension{Raw: []byte("{}")}}
		require.False(w, e.Handle(w.Context(), admission.Request{AdmissionRequest: request}).Allowed)
		return w.recorded("db-0")
	}
	t.Run("lapses although its write had no answer", func(t *testing.T) {
		w := newWorld(t)
		w.pod("db-0", w.node("n1"), w.statefulPod("db-0"))
		require.Contains(t, evictOnce(w, w.Client, unanswered{w.Client}), `"lapsed":true`)
	})
	t.Run("holds after a cordon that the cache lacks", func(t *testing.T) {
		w := newWorld(t)
		node := &corev1.Node{}
		node.Name = w.node("n1")
		w.pod("db-0", node.Name, w.statefulPod("db-0"))
		require.NoError(t, w.Patch(t.Context(), node, client.RawPatch(client.Merge.Type(), []byte(`{"spec":{"unschedulable":true}}`))))
		wish := evictOnce(w, beforeTheCordon{w.Client}, w.Client)
		require.Contains(t, wish, `"emptied":true`)
		require.NotContains(t, wish, "lapsed")
	})
}
