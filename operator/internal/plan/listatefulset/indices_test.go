package listatefulset

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/indexrange"
)

func (w *world) reserve(indices ...int32) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.ReservedIndices = indices })
}

func (w *world) removeFirst(indices ...int32) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.ScaleIn = &v1alpha1.ScaleInRules{Indices: indices} })
}

func (w *world) restart(id string, indices ...int32) *world {
	return w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Restart = &v1alpha1.Restart{ID: id, Indices: indices} })
}

// present are the indices that the PodIndexes list as Present.
func (w *world) present() string {
	var present []int32
	for _, x := range w.Indexes {
		for _, e := range x.Spec.Indices {
			if e.Presence == v1alpha1.Present {
				present = append(present, e.Index)
			}
		}
	}
	return indexrange.Format(indexrange.Of(present))
}

// restarts tells the desired restart of each index of the first block.
func (w *world) restarts() []string {
	var ids []string
	for _, e := range w.Indexes[0].Spec.Indices {
		ids = append(ids, e.Restart)
	}
	return ids
}

func TestReservingAddsTheNewIndexBeforeTheOldOneGoes(t *testing.T) {
	w := set("db", 3, "a").settle().reserve(1)
	w.store(Make(w.Input))
	require.Equal(t, "0-3", w.present())
	require.Equal(t, "0-3", w.store(Make(w.Input)).present(), "3 has never been available")

	w.StatefulPods = append(w.StatefulPods, statefulPod("db", 3, revisionOf("a")))
	w.StatefulPods[3].Status.Available, w.StatefulPods[3].Status.EverAvailable = false, false
	w.store(Make(w.image("b").Input))
	require.Equal(t, "0-3", w.present())
	require.Equal(t, "b a b b", w.images(), "who leaves is not rolled")

	w.StatefulPods[3].Status.EverAvailable = true
	w.store(Make(w.Input))
	require.Equal(t, "0,2-3", w.present())
	w.StatefulPods[3].Status.EverAvailable = false
	require.Equal(t, "0,2-3", w.store(Make(w.Input)).present(), "gone is gone")
	require.Equal(t, "0-2", w.reserve().settle().present())
}

func TestAReservedIndexThatNothingReplacesGoesAtOnce(t *testing.T) {
	w := set("db", 3, "a").settle()
	w.store(Make(w.reserve(1).replicas(2).Input))
	require.Equal(t, "0,2", w.present(), "a pod less was asked for")

	w = set("db", 3, "a").settle()
	w.StatefulPods[1].Status.EverAvailable = false
	w.store(Make(w.reserve(1).Input))
	require.Equal(t, "0,2-3", w.present(), "it never served")
}

func TestFrom256To257ReplicasWithAReservedIndex(t *testing.T) {
	w := set("db", 256, "a").reserve(7).settle()
	require.Equal(t, "0-6,8-256", w.present())
	p := Make(w.replicas(257).Input)
	require.Equal(t, "0-6,8-257", w.store(p).present())
	require.True(t, Make(w.Input).IndexChanges.Empty())

	w = set("db", 256, "a").settle()
	w.store(Make(w.reserve(7).replicas(257).Input))
	require.Equal(t, "0-257", w.present(), "7 stays until 256 and 257 have been available")
	require.Equal(t, "0-6,8-257", w.settle().present())
}

func TestIndicesNamedForScaleInGoFirstAndComeBackFirst(t *testing.T) {
	w := set("db", 5, "a").settle().removeFirst(1, 2)
	require.Equal(t, "0-4", w.settle().present(), "naming alone removes nothing")
	require.Equal(t, "0-1,3-4", w.replicas(4).settle().present())
	require.Equal(t, "0,3-4", w.replicas(3).settle().present())
	require.Equal(t, "0,3", w.replicas(2).settle().present(), "then the highest")
	require.Equal(t, "0-1,3", w.replicas(3).settle().present())
	require.Equal(t, "0-5", w.replicas(6).settle().present())
	require.Equal(t, "0,3-6", w.reserve(1, 2).replicas(5).settle().present(), "reserved, it stays away")
}

func TestANamedIndexStaysGoneThoughItsBlockIsLost(t *testing.T) {
	w := set("db", 3, "a").settle().removeFirst(0).replicas(2).settle()
	require.Equal(t, "1-2", w.present())
	w.Indexes = nil
	require.Equal(t, "1-2", w.store(Make(w.Input)).present())
}

func TestEachIndexRestartsOnceForEachNewID(t *testing.T) {
	w := set("db", 3, "a").settle().restart("mon", 0, 1).settle()
	require.Equal(t, []string{"mon", "mon", ""}, w.restarts())
	require.Equal(t, []string{"tue", "mon", ""}, w.restart("tue", 0).settle().restarts())
	require.Equal(t, []string{"wed", "wed", "wed"}, w.restart("wed").settle().restarts())
	require.Equal(t, []string{"wed", "wed", "wed", "wed"}, w.replicas(4).settle().restarts(), "a new pod is not restarted for it")
	w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Restart = nil })
	require.Equal(t, []string{"wed", "wed", "wed", "wed"}, w.settle().restarts())
	require.Equal(t, []string{"wed", "wed", "wed", "wed", ""}, w.replicas(5).settle().restarts())
}

func TestAPodThatIsWantedAgainBeforeItWentIsNotRestarted(t *testing.T) {
	w := set("db", 2, "a").restart("mon").settle()
	w.store(Make(w.edit(func(s *v1alpha1.LiStatefulSetSpec) { s.Restart, s.Replicas = nil, ptr.To(int32(1)) }).Input))
	require.Equal(t, []string{"mon", ""}, w.restarts())
	w.store(Make(w.replicas(2).Input))
	require.Equal(t, []string{"mon", "mon"}, w.restarts())
}

func TestAnchor(t *testing.T) {
	for name, lost := range map[string]int32{"no block is lost": -1, "the lower block is lost": 0, "the higher block is lost": 1} {
		t.Run("an index comes while a higher block empties and "+name, func(t *testing.T) {
			w := set("db", 256, "a").reserve(255).settle().reserve().removeFirst(0, 1, 2).replicas(253)
			w.Indexes = slices.DeleteFunc(w.Indexes, func(x v1alpha1.PodIndex) bool { return x.Spec.Block == lost })
			require.Equal(t, "3-255", requireSameAfterEachCrash(t, w).present())
		})
	}
	t.Run("a plain scale-in writes the highest block first", func(t *testing.T) {
		updates := Make(set("db", 257, "a").settle().removeFirst(0).replicas(253).Input).IndexChanges.Update
		require.Equal(t, []int32{1, 0}, []int32{updates[0].Spec.Block, updates[1].Spec.Block})
	})
}
