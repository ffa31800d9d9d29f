//go:build integration

package chain

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
)

// survives runs a change once undisturbed, and then once for each of its writes with a crash there.
func survives(t *testing.T, spec func(*v1alpha1.LiStatefulSetSpec), change func(*v1alpha1.LiStatefulSetSpec), done func(*world) bool) {
	t.Helper()
	run := func(t *testing.T, at int, lost bool) *world {
		w := newSmallWorld(t).startsWith(2, spec)
		w.restart()
		w.restarts, w.faults.FailAt, w.faults.Lost = 0, at, lost
		w.edit("db", change)
		w.comes("the end", func() bool { return done(w) })
		return w
	}
	undisturbed := run(t, 0, false)
	require.NotEmpty(t, undisturbed.faults.Writes)
	for n, write := range undisturbed.faults.Writes {
		for _, lost := range []bool{false, true} {
			t.Run(fmt.Sprintf("%02d %s, answer lost %t", n+1, write, lost), func(t *testing.T) {
				w := run(t, n+1, lost)
				require.Equal(t, 1, w.restarts)
				require.Equal(t, undisturbed.ends(), w.ends())
			})
		}
	}
}

func TestAnUpdateInPlaceSurvivesACrashAtEveryWrite(t *testing.T) {
	t.Parallel()
	larger := func(s *v1alpha1.LiStatefulSetSpec) {
		s.Template = runtime.RawExtension{Raw: []byte(
			`{"spec":{"containers":[{"name":"main","image":"app:2","resources":{"requests":{"cpu":"2"}}}]}}`)}
	}
	spec := func(s *v1alpha1.LiStatefulSetSpec) {
		s.Update, s.TrafficDrain = v1alpha1.UpdateInPlaceIfPossible, &v1alpha1.TrafficDrain{}
		s.Template = runtime.RawExtension{Raw: []byte(
			`{"spec":{"containers":[{"name":"main","image":"app:1","resources":{"requests":{"cpu":"1"}}}]}}`)}
	}
	survives(t, spec, larger, func(w *world) bool {
		require.Empty(w, w.deleted)
		return w.runs("db-0=app:2", "db-1=app:2")() && w.pod("db-0").Spec.Containers[0].Resources.Requests.Cpu().String() == "2"
	})
}

func TestAScaleInWithItsClaimsSurvivesACrashAtEveryWrite(t *testing.T) {
	t.Parallel()
	spec := func(s *v1alpha1.LiStatefulSetSpec) {
		s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data"}}
		s.Retention = &v1alpha1.Retention{WhenScaled: v1alpha1.RetentionDelete}
	}
	survives(t, spec, replicas(1), func(w *world) bool {
		return len(w.statefulPods()) == 1 && !w.get("data-db-1", &corev1.PersistentVolumeClaim{}) && w.get("data-db-0", &corev1.PersistentVolumeClaim{})
	})
}
