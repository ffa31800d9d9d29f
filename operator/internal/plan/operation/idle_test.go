package operation

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// idleBlockWith is the idle block of a set with one pod, in that block.
func idleBlockWith(t *testing.T, number int32, change func(*v1alpha1.StatefulPod)) *Block {
	t.Helper()
	w := oneIdlePodIn(number)
	change(&w.StatefulPods[0])
	return w.onlyIdleBlock(t)
}

// oneIdlePodIn is a set with one pod, in the block of that number.
func oneIdlePodIn(number int32) *store {
	index := number * v1alpha1.BlockSize
	w := app().set("db", 1, "r1").running("db", "r1", index)
	x := w.index("db")
	x.Name, x.Spec.Block, x.Spec.Indices[0].Index = v1alpha1.PodIndexName("db", number), number, index
	return w
}

func (w *store) onlyIdleBlock(t *testing.T) *Block {
	t.Helper()
	blocks := slices.Collect(maps.Values(Make(w.Input).Idle))
	require.Len(t, blocks, 1)
	return blocks[0]
}

func TestIdleBlocks(t *testing.T) {
	t.Run("pods count as waiting for their node", func(t *testing.T) {
		for node, want := range map[string]string{"n1": "db-0 Waiting cap.node_group", "n2": "db-0 Waiting acm.not_asked"} {
			w := marked(nodestate.Temporary)
			w.index("db").Spec.Maintenance[0].Emptied, w.statefulPod("db-0").Status.NodeBound = true, true
			other := oneIdlePodIn(1)
			other.Pods[0].Spec.NodeName = node
			other.StatefulPods[0].Status.Node = node
			other.StatefulPods[0].Status.NodeBound = true
			w.Idle = []*Block{other.onlyIdleBlock(t)}
			op := w.leaveNode(v1alpha1.Disrupt)
			if len(OutdatedBlocks(w.Input)) > 0 { // the controller then reads the block
				w.Idle = nil
				w.Indexes = append(w.Indexes, other.Indexes...)
				w.StatefulPods = append(w.StatefulPods, other.StatefulPods...)
				w.Pods = append(w.Pods, other.Pods...)
			}
			require.Equal(t, []string{want}, states(w.step(), w, op), node)
		}
	})

	t.Run("history has the newest entries", func(t *testing.T) {
		w := app().set("db", 1, "r1").running("db", "r1", 0)
		var all []int64
		for number, ages := range []struct{ first, step time.Duration }{{1, 7}, {2, 11}, {3, 500}, {50_000, 1}} {
			var times []metav1.MicroTime
			for n := range time.Duration(700) {
				at := noon.Add(-(ages.first + n*ages.step) * time.Second)
				times, all = append(times, metav1.NewMicroTime(at)), append(all, at.UnixMicro())
			}
			w.Idle = append(w.Idle, idleBlockWith(t, int32(number+1), func(s *v1alpha1.StatefulPod) { s.Spec.TakenDownAt = times }))
		}
		slices.Sort(all)
		slices.Reverse(all)
		history := Make(w.Input).Request.State.History
		require.Equal(t, all[:acmv1.HistoryLimit], history.Approved)
		require.Equal(t, all[acmv1.HistoryLimit-1], history.Since)
	})
}
