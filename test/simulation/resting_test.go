package simulation

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

// astride are ordinals that put a set's first pod into a block of its own.
var astride = &v1alpha1.Ordinals{Start: v1alpha1.BlockSize - 1}

// resting is a world whose operator leaves blocks at rest out of its looks.
func resting(t *testing.T, seed uint64, policy string) *World {
	t.Helper()
	w := begin(t, seed, policy)
	w.resting = true
	w.handOver()
	return w
}

// TestSimulationWithBlocksAtRest has the same faults and invariants. In the end a new leader, who reads everything, writes nothing.
func TestSimulationWithBlocksAtRest(t *testing.T) {
	for _, seed := range seeds(t, 515) {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			t.Parallel()
			w := resting(t, seed, []string{"default", "default", "etcd", "default", "etcd"}[seed%5])
			if seed%5 == 0 {
				w.careless = &careless{w: w, last: map[string]string{}}
			}
			runWithFaults(t, w, seed, 5, astride)
			writes := w.writes
			w.handOver()
			w.quiet(t.Context(), t)
			require.Equal(t, writes, w.writes, "%s", w.Tail(20))
		})
	}
}

func TestTheLeaderGoesAfterThePodsOfARestingBlock(t *testing.T) {
	ctx, w := t.Context(), resting(t, 1, "etcd")
	w.createSet(ctx, setName, 7, "v1", func(s *v1alpha1.LiStatefulSetSpec) { s.Ordinals = astride })
	w.settle(ctx, t, patience)
	w.app.leader = "db-258"
	w.roll(ctx, "v2")
	w.settle(ctx, t, patience)
	require.Positive(t, w.watch.backlogs)
	require.Equal(t, []string{"db-261", "db-260", "db-259", "db-257", "db-256", "db-255", "db-258"}, w.watch.removedNames)
}
