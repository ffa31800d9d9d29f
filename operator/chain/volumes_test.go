package chain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/harness/wrap"
)

func withVolumes(s *v1alpha1.LiStatefulSetSpec) {
	s.VolumeClaimTemplates = []v1alpha1.VolumeClaimTemplate{{Name: "data", Spec: corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources:   corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}}}
}

// storage is a set of two on a driver that grows volumes at once, and file systems when they are mounted.
type storage struct {
	*world
	// mountedBy is the Pod that had each PVC when its volume grew.
	mountedBy map[string]types.UID
	// online grows file systems that are in use. broken grows none.
	online, broken bool
}

func newStorage(t *testing.T) *storage {
	s := &storage{world: newSmallWorld(t), mountedBy: map[string]types.UID{}}
	s.create(wrap.LiStatefulSet(s.ns, "db").Replicas(2).Edit(withVolumes))
	s.rest()
	s.pass(time.Minute)
	return s
}

func (s *storage) grow(size string) {
	s.edit("db", func(spec *v1alpha1.LiStatefulSetSpec) {
		spec.VolumeClaimTemplates[0].Spec.Resources.Requests[corev1.ResourceStorage] = resource.MustParse(size)
	})
}

// pass lets operator and driver work, minute by minute.
func (s *storage) pass(d time.Duration) {
	for range d / time.Minute {
		s.clock.SetTime(s.clock.Now().Add(time.Minute))
		s.quiet()
		for name, pod := range s.uids() {
			s.resize("data-"+name, pod)
		}
	}
	s.quiet()
}

func (s *storage) resize(name string, pod types.UID) {
	c := &corev1.PersistentVolumeClaim{}
	require.True(s, s.get(name, c))
	switch pending := len(c.Status.Conditions) > 0; {
	case c.Status.Capacity == nil, pending && !s.broken && (s.online || s.mountedBy[name] != pod):
		c.Status = corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: c.Spec.Resources.Requests}
	case !pending && !c.Status.Capacity.Storage().Equal(*c.Spec.Resources.Requests.Storage()):
		s.mountedBy[name] = pod
		c.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{
			Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(s.clock.Now()),
		}}
	default:
		return
	}
	require.NoError(s, s.Status().Update(s.Context(), c))
}

func (s *storage) requireGrown(size string, restarted ...string) {
	s.Helper()
	for _, name := range s.podNames() {
		c := &corev1.PersistentVolumeClaim{}
		require.True(s, s.get("data-"+name, c))
		require.Equal(s, size, c.Status.Capacity.Storage().String(), name)
	}
	require.ElementsMatch(s, restarted, s.deleted)
	require.Equal(s, "Stable", s.status("db").Summary.State)
}

func TestVolumeGrowth(t *testing.T) {
	t.Parallel()
	t.Run("each pod restarts once for each size", func(t *testing.T) {
		s := newStorage(t)
		s.grow("2Gi")
		s.pass(12 * time.Minute)
		s.requireGrown("2Gi", "db-0", "db-1")
		s.grow("3Gi")
		s.pass(12 * time.Minute)
		s.requireGrown("3Gi", "db-0", "db-1", "db-0", "db-1")
		require.Equal(t, 1, s.most)
	})
	t.Run("growth in use restarts nothing", func(t *testing.T) {
		s := newStorage(t)
		s.online = true
		s.grow("2Gi")
		s.pass(6 * time.Minute)
		s.requireGrown("2Gi")
	})
	t.Run("a restart waits for its approval and is called off by growth", func(t *testing.T) {
		s := newStorage(t)
		s.acm.away = true
		s.grow("2Gi")
		s.pass(5 * time.Minute)
		require.Contains(t, s.status("db").Summary.WaitingFor, "acm.unavailable")
		s.online = true
		s.pass(time.Minute)
		s.acm.away = false
		s.pass(5 * time.Minute)
		s.requireGrown("2Gi")
	})
	t.Run("a restart that does not help is not repeated", func(t *testing.T) {
		s := newStorage(t)
		s.broken = true
		s.grow("2Gi")
		s.pass(12 * time.Minute)
		require.Len(t, s.deleted, 1)
	})
	t.Run("spec.restart restarts once for each id", func(t *testing.T) {
		s := newStorage(t)
		restart := func(r *v1alpha1.Restart) {
			s.deleted = nil
			s.edit("db", func(spec *v1alpha1.LiStatefulSetSpec) { spec.Restart = r })
			s.pass(time.Minute)
		}
		restart(&v1alpha1.Restart{ID: "monday"})
		s.grow("2Gi")
		s.pass(12 * time.Minute)
		s.requireGrown("2Gi", "db-0", "db-1", "db-0", "db-1")
		restart(nil)
		s.requireGrown("2Gi")
		restart(&v1alpha1.Restart{ID: "monday"})
		s.requireGrown("2Gi")
		restart(&v1alpha1.Restart{ID: "tuesday"})
		s.requireGrown("2Gi", "db-0", "db-1")
	})
}
