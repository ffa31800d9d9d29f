package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

func (w *store) approvedAt() []int64 { return Make(w.Input).Request.State.History.Approved }

func TestHistory(t *testing.T) {
	t.Run("removal is recorded once", func(t *testing.T) {
		w := app().set("db", 2, "r1", func(s *v1alpha1.LiStatefulSetSpec) { s.TrafficDrain = &v1alpha1.TrafficDrain{} })
		w.running("db", "r1", 0, 1).stage("db", "", 1)
		w.statefulPod("db-1").Spec.Gated = true
		l := follow(t, w, w.addOperation("db", v1alpha1.ScaleIn, 1, "", 1))
		require.Empty(t, w.approvedAt())
		for range 100 {
			l.turn()
			require.Equal(t, []int64{noon.UnixMicro()}, w.approvedAt(), l.said)
		}
		require.Nil(t, w.statefulPod("db-1"))
		w.Session, w.Held, w.LastDecisions, w.Operations = "s2", nil, nil, nil
		require.Len(t, w.approvedAt(), 1, "a new leader has only the records")
		w.Now = noon.Add(acmv1.HistoryLength)
		require.Empty(t, w.approvedAt())
	})

	t.Run("reverted grant is dropped", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1).stage("db", "r2")
		w.approve("d1", w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1), "db-1").step()
		require.Len(t, w.approvedAt(), 1)
		w.Now = w.Now.Add(time.Minute)
		require.Len(t, w.step().Returns, 1)
		require.Empty(t, w.approvedAt())
	})

	t.Run("long history is truncated", func(t *testing.T) {
		w := app().set("db", 2, "r1").running("db", "r1", 0, 1)
		for n := acmv1.HistoryLimit + 5; n > 0; n-- {
			s := &w.StatefulPods[n%2].Spec
			s.TakenDownAt = append(s.TakenDownAt, metav1.NewMicroTime(noon.Add(-time.Duration(n)*time.Second)))
		}
		h := Make(w.Input).Request.State.History
		require.Len(t, h.Approved, acmv1.HistoryLimit)
		require.IsDecreasing(t, h.Approved)
		require.Equal(t, noon.Add(-acmv1.HistoryLimit*time.Second).UnixMicro(), h.Since)
	})
}
