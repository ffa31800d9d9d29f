//go:build integration

package podindex

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"assent.dev/assent/operator/api/v1alpha1"
)

// interruptedReader calls meanwhile once, before its first list.
type interruptedReader struct {
	client.Reader
	meanwhile func()
}

func (r *interruptedReader) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if meanwhile := r.meanwhile; meanwhile != nil {
		r.meanwhile = nil
		meanwhile()
	}
	return r.Reader.List(ctx, list, options...)
}

// reconcileDuring reconciles one block while another is amid its live reads, as two workers may. It returns the result of the former.
func (w *world) reconcileDuring(block, other int32) (result reconcile.Result) {
	interrupted := false
	w.c.deps.Live = &interruptedReader{Reader: w.Client, meanwhile: func() {
		interrupted = true
		result = w.reconcile(block)
	}}
	w.reconcile(other)
	require.True(w, interrupted, "block %d was not read live", other)
	return result
}

func TestBlocksOfOneSetCreateTheirOperationsAtTheSameTime(t *testing.T) {
	w := newWorld(t)
	w.stage(0, entries("r1", []int32{0}))
	w.stage(1, entries("r1", []int32{256}))
	w.reconcileDuring(1, 0)
	require.Equal(t, []string{"db-0-out-1 r1 [db-0]", "db-1-out-1 r1 [db-256]"}, w.operations())
}

func TestBlocksOfOneSetReserveScaleInsOneAfterAnother(t *testing.T) {
	for name, cacheIsBehind := range map[string]bool{"current cache": false, "cache without the scale-in": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.pods("r1", 255, 256)
			w.stage(0, entries("r1", []int32{0}, 255))
			if cacheIsBehind {
				w.stage(1, entries("r2", []int32{256}))
				w.restart(w.freeze(&v1alpha1.PodIndexList{}))
			}
			w.stage(1, entries("r1", nil, 256))

			require.Equal(t, busyRetry, w.reconcileDuring(1, 0).RequeueAfter)
			require.Equal(t, []string{"db-0-out-1 r1 [db-0]"}, w.operations())

			w.restart(nil)
			w.settle(1)
			require.Equal(t, []string{"db-0-out-1 r1 [db-0]", "db-1-in-1  [db-256]"}, w.operations())
		})
	}
}
