package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/acm/inprocess"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/kubernetes"
)

// gatedPods is the size of a set with four pods in each zone. db-11 goes first, in zone c. Zone b follows.
const gatedPods = 12

// withSoak has the shipped bundles, with a pace.soak_seconds of 40 in the bundle default.
var withSoak = sync.OnceValues(func() (*inprocess.ACM, error) {
	return loadBundles(func(dir string) error {
		file := filepath.Join(dir, "default", "data.json")
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		text = bytes.Replace(text, []byte(`"restart": true,`), []byte(`"restart": true, "pace": {"soak_seconds": 40},`), 1)
		// These worlds do not need the bundle etcd.
		return errors.Join(os.RemoveAll(filepath.Join(dir, "etcd")), os.WriteFile(file, text, 0o600))
	})
})

// gatedWorld has a set of gatedPods with atOnce: a LiStatefulSet, or a StatefulSet with the label.
type gatedWorld struct {
	*World
	t *testing.T
}

func beginGated(t *testing.T, labeled bool, bundles func() (*inprocess.ACM, error)) gatedWorld {
	t.Helper()
	ctx := t.Context()
	w := beginWith(t, plainSeed, "default", bundles)
	for i := machines; i <= gatedPods; i++ {
		w.addMachine(ctx, fmt.Sprint("n", i), []string{"a", "b", "c"}[i%3])
	}
	// The cap is the default, which the invariants cannot know.
	if labeled {
		w.nodes.placesByOrdinal = true
		w.createGuarded(ctx, kubernetes.UnavailableFirst, func(s *appsv1.StatefulSetSpec) {
			s.Replicas = new(int32(gatedPods))
			s.PodManagementPolicy = appsv1.ParallelPodManagement
			s.UpdateStrategy = kubernetes.Rolling(0)
		})
		w.guarded.edit(ctx, "atOnce", func(s *appsv1.StatefulSet) {
			s.Annotations = map[string]string{"assent.dev/atOnce": "Zone", "assent.dev/applicationMaxUnavailable": "6"}
		})
	} else {
		w.createSet(ctx, setName, gatedPods, "v1", func(s *v1alpha1.LiStatefulSetSpec) {
			s.AtOnce = v1alpha1.AtOnceZone
			s.ApplicationMaxUnavailable = new(int32(6))
		})
	}
	w.settle(ctx, t, patience)
	return gatedWorld{w, t}
}

// release changes the version and the replicas in one edit.
func (w gatedWorld) release(version string, replicas int32) {
	if w.guarded == nil {
		w.edit(w.t.Context(), version, func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template = template(version)
			s.Replicas = &replicas
		})
		return
	}
	w.guarded.edit(w.t.Context(), version, func(s *appsv1.StatefulSet) {
		s.Spec.Template.Spec.Containers[0].Image = "db:" + version
		s.Spec.Replicas = &replicas
	})
}

// podsAt counts the Pods that have the version, leaving out new ones.
func (w gatedWorld) podsAt(version string) (n int) {
	for _, pod := range objects[*corev1.Pod](w.World, podKind) {
		if strings.HasSuffix(pod.Spec.Containers[0].Image, ":"+version) && kubernetes.Ordinal(pod.Name) < gatedPods {
			n++
		}
	}
	return n
}

// timeToSettle returns how long the set takes to become as it is wanted.
func (w gatedWorld) timeToSettle() time.Duration {
	began := w.Clock.Now()
	w.settle(w.t.Context(), w.t, patience)
	return w.Clock.Since(began)
}

func (w gatedWorld) restartOperatorAndACM() {
	w.operator.stop()
	w.operator = nil
	w.restartACM()
}

func onBothKinds(t *testing.T, test func(t *testing.T, labeled bool)) {
	for name, labeled := range map[string]bool{"LiStatefulSet": false, "label": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, labeled)
		})
	}
}

func TestBadReleaseReaches(t *testing.T) {
	for _, c := range []struct {
		name, version string
		bundles       func() (*inprocess.ACM, error)
		// careless plays an ACM that knows nothing of the gate.
		careless    bool
		added, pods int
		// soak is the pause of the policy, which the way back keeps too.
		soak time.Duration
	}{
		{name: "at once", version: crashes, bundles: shipped, pods: 1},
		{name: "late", version: crashes + late, bundles: shipped, pods: 1},
		{name: "late, with a careless ACM", version: crashes + late, bundles: shipped, careless: true, pods: 1},
		{name: "on old data, with a new pod", version: crashes + onOldData, bundles: shipped, added: 1, pods: 1},
		{name: "in the second zone", version: crashes + inZoneB, bundles: shipped, pods: 5},
		{name: "late in the second zone, with soak_seconds", version: crashes + late + inZoneB, bundles: withSoak, pods: 5, soak: 40 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			onBothKinds(t, func(t *testing.T, labeled bool) {
				w := beginGated(t, labeled, c.bundles)
				if c.careless {
					withCarelessACM(w.World)
				}
				w.release(c.version, int32(gatedPods+c.added))
				for range 2 {
					w.during(t.Context(), t, 100*time.Second, func() {})
					w.restartOperatorAndACM()
				}
				w.during(t.Context(), t, 100*time.Second, func() {})
				require.Equal(t, c.pods, w.podsAt(c.version), w.Tail(60))
				t.Logf("%d of %d pods", w.podsAt(c.version), gatedPods)

				w.release("v1", gatedPods)
				require.Less(t, w.timeToSettle(), time.Minute+2*c.soak, "the way back waits for no first pod")
			})
		})
	}
}

func TestGate(t *testing.T) {
	t.Run("a good release waits for the first pod only", func(t *testing.T) {
		onBothKinds(t, func(t *testing.T, labeled bool) {
			w := beginGated(t, labeled, shipped)
			w.release("v2", gatedPods)
			took := w.timeToSettle()
			require.Greater(t, took, time.Minute)
			require.Less(t, took, 2*time.Minute)
			require.Equal(t, 4, w.watch.maxDown)
		})
	})
	t.Run("a zone goes together and then soaks", func(t *testing.T) {
		w := beginGated(t, false, withSoak)
		w.during(t.Context(), t, 40*time.Second, func() {})
		w.release("v2", gatedPods)
		took := w.timeToSettle()
		require.Greater(t, took, 3*40*time.Second)
		require.Less(t, took, 4*40*time.Second)
		require.Equal(t, 4, w.watch.maxDown)
	})
	t.Run("a fix reaches a failed zone", func(t *testing.T) {
		onBothKinds(t, func(t *testing.T, labeled bool) {
			w := beginGated(t, labeled, shipped)
			w.release(crashes+inZoneB, gatedPods)
			w.during(t.Context(), t, 2*time.Minute, func() {})
			w.release("v3", gatedPods)
			w.during(t.Context(), t, 20*time.Second, func() {})
			require.Equal(t, 4, w.podsAt("v3"), w.Tail(60))
			require.Less(t, w.timeToSettle(), 2*time.Minute)
		})
	})
	t.Run("the first pod fails while the next zone restarts", func(t *testing.T) {
		onBothKinds(t, func(t *testing.T, labeled bool) {
			w := beginGated(t, labeled, shipped)
			w.release("v2", gatedPods)
			w.until(t.Context(), t, "the next zone", func() bool { return w.watch.deletions == 5 })
			w.nodes.crash(t.Context(), w.pod("db-11"), time.Minute)
			w.during(t.Context(), t, 2*time.Minute, func() { require.Equal(t, 5, w.watch.deletions) })
			w.settle(t.Context(), t, patience)
		})
	})
	t.Run("an old pod restarts after the release has failed", func(t *testing.T) {
		onBothKinds(t, func(t *testing.T, labeled bool) {
			w := beginGated(t, labeled, shipped)
			w.release(crashes, gatedPods)
			w.during(t.Context(), t, 20*time.Second, func() {})
			w.nodes.crash(t.Context(), w.pod("db-2"), 15*time.Second)
			w.during(t.Context(), t, time.Minute, func() {})
			require.Equal(t, 1, w.podsAt(crashes), w.Tail(60))
		})
	})
	t.Run("the first pod is drained between two crashes", func(t *testing.T) {
		w := beginGated(t, false, shipped)
		w.release(crashes+late, gatedPods)
		w.during(t.Context(), t, 45*time.Second, func() {})
		node := w.pod("db-11").Spec.NodeName
		w.mark(t.Context(), node, "temporary")
		w.during(t.Context(), t, time.Minute, func() {})
		require.Empty(t, w.podsOn(node))
		require.Equal(t, 1, w.podsAt(crashes+late), w.Tail(60))
	})
	t.Run("a second edit arrives while a zone is stopping", func(t *testing.T) {
		w := beginGated(t, false, shipped)
		w.release("v2", gatedPods)
		for _, name := range []string{"db-1", "db-4", "db-7", "db-10"} {
			w.nodes.ends[w.pod(name).UID] = w.Clock.Now().Add(100 * time.Second)
		}
		w.until(t.Context(), t, "the next zone", func() bool { return w.watch.deletions == 5 })
		w.release(crashes, gatedPods)
		w.during(t.Context(), t, 3*time.Minute, func() {})
		require.Equal(t, 1, w.podsAt(crashes), w.Tail(60))
	})
	t.Run("a second edit arrives while a zone is slow to start", func(t *testing.T) {
		w := beginGated(t, false, shipped)
		w.release("v2", gatedPods)
		w.until(t.Context(), t, "the next zone", func() bool {
			for _, pod := range objects[*corev1.Pod](w.World, podKind) {
				if pod.Name != "db-11" && pod.Status.Phase == "" {
					w.nodes.crashed[pod.UID] = w.Clock.Now().Add(90 * time.Second)
				}
			}
			return w.podsAt("v2") == 5
		})
		w.release(crashes, gatedPods)
		w.during(t.Context(), t, 3*time.Minute, func() {})
		require.Equal(t, 1, w.podsAt(crashes), w.Tail(60))
	})
}

func TestOnePodTriesAReleaseForAllSetsThatAreZones(t *testing.T) {
	names := []string{"db-a", "db-b", "db-c"}
	rollOut := func(t *testing.T, versions ...string) gatedWorld {
		w := gatedWorld{begin(t, plainSeed, "default"), t}
		for _, name := range names {
			w.createSet(t.Context(), name, 3, "v1", func(s *v1alpha1.LiStatefulSetSpec) {
				s.AtOnce = v1alpha1.AtOnceSet
				s.ApplicationMaxUnavailable = new(int32(4))
			})
		}
		w.settle(t.Context(), t, patience)
		for i, name := range names {
			w.editSet(t.Context(), name, versions[i], func(s *v1alpha1.LiStatefulSetSpec) { s.Template = template(versions[i]) })
		}
		return w
	}
	t.Run("the same change", func(t *testing.T) {
		w := rollOut(t, "v2", "v2", "v2")
		require.Less(t, w.timeToSettle(), 2*time.Minute)
		require.Equal(t, 3, w.watch.maxDown)
	})
	t.Run("another change", func(t *testing.T) {
		w := rollOut(t, "v2", "v2", crashes+late)
		w.during(t.Context(), t, 4*time.Minute, func() {})
		require.Equal(t, 1, w.podsAt(crashes+late))
	})
}
