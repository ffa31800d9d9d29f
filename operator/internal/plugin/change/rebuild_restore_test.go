package change

import (
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/pvretention"
	"assent.dev/assent/operator/internal/model/rebuild"
	"assent.dev/assent/operator/internal/plugin/snapshot"
)

// withKeptVolumes has the PVs old-data and old-backups, which one rebuild of db-2 has kept.
func withKeptVolumes(t *testing.T) (Rebuilder, *snapshot.Set) {
	r, set := withTwoPVCs("100Gi")
	r.Pod = "db-2"
	set.StatefulPods[0].Spec = v1alpha1.StatefulPodSpec{Set: "db", Index: 2, Claims: set.Spec.VolumeClaimTemplates}
	for _, name := range []string{"data", "backups"} {
		volume := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "old-" + name}}
		volume.Spec.ClaimRef = &corev1.ObjectReference{Name: name + "-db-2", UID: "earlier"}
		volume.Status.Phase = corev1.VolumeReleased
		require.NoError(t, r.Client.Create(t.Context(), pvretention.Retained(volume, "db", "b1")))
	}
	return r, set
}

func TestRestoreRequest(t *testing.T) {
	t.Run("names its PVCs only under restore", func(t *testing.T) {
		r, set := withKeptVolumes(t)
		r.Restore = []string{"old-data", "old-backups"}
		rebuilds, err := r.chooseRebuilds(t.Context(), set)
		require.NoError(t, err)
		require.Equal(t, &rebuild.Request{ID: "new", Restore: &rebuild.Restore{Volumes: r.Restore, PVCUIDs: []string{"data", "backups"}}}, rebuilds[0].request)
	})
	t.Run("one of two volumes only if the other is protected", func(t *testing.T) {
		r, set := withKeptVolumes(t)
		r.Restore = []string{"old-data"}
		_, err := r.chooseRebuilds(t.Context(), set)
		require.ErrorContains(t, err, "PV old-backups of PVC backups-db-2 was kept at the same time")
		set.Spec.Disruption = &v1alpha1.Disruption{KeepTemplates: "backups"}
		_, err = r.chooseRebuilds(t.Context(), set)
		require.NoError(t, err)
	})
	t.Run("a mistyped name", func(t *testing.T) {
		r, set := withKeptVolumes(t)
		r.Restore = []string{"old-date"}
		_, err := r.chooseRebuilds(t.Context(), set)
		require.ErrorContains(t, err, `keeps no PV "old-date" for db-2`)
	})
	t.Run("an open rebuild is not taken for the restore", func(t *testing.T) {
		r, set := withKeptVolumes(t)
		r.Restore = []string{"old-data", "old-backups"}
		set.StatefulPods[0].Spec.Rebuild = &v1alpha1.Rebuild{ID: "b2"}
		_, err := r.chooseRebuilds(t.Context(), set)
		require.ErrorContains(t, err, "--cancel")
	})
}
