package simulation

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/test/simulation/apiserver"
	"assent.dev/assent/test/simulation/kubernetes"
)

// guardedScenario is what happens to a labeled StatefulSet of three, under the policy etcd.
type guardedScenario struct {
	name string
	// minor is the release of Kubernetes.
	minor                 kubernetes.Minor
	parallel, deletesPVCs bool
	play                  func(context.Context, *testing.T, *World)
	// images are the pods in the end. lost are the PVCs that are gone or new then; all others are the same as before.
	images map[string]string
	lost   []string
}

// holdScaleIn scales in while no ACM can approve it.
func (w *World) holdScaleIn(ctx context.Context, t *testing.T, replicas int32) {
	w.acmUp, w.acmAway = false, true
	w.guarded.scale(ctx, replicas)
	w.during(ctx, t, 5*time.Second, func() {})
}

// awaitSuccessor steps until the pod's next Pod is available.
func (w *World) awaitSuccessor(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	old := w.pod(name).UID
	w.until(ctx, t, "a successor of "+name, func() bool {
		p := w.pod(name)
		return p != nil && p.UID != old && kubernetes.Available(p)
	})
}

// drain cordons the pod's node, and evicts the pod until it is gone.
func (w *World) drain(ctx context.Context, t *testing.T, name string) {
	t.Helper()
	w.taint(ctx, w.pod(name).Spec.NodeName, corev1.TaintNodeUnschedulable)
	w.guarded.evict(w.pod(name), patience)
	w.awaitSuccessor(ctx, t, name)
}

func threeAt(version string) map[string]string {
	return map[string]string{"db-0": version, "db-1": version, "db-2": version}
}

var guardedScenarios = []guardedScenario{
	{
		name: "rolling update", minor: kubernetes.Oldest, images: threeAt("v2"),
		play: func(ctx context.Context, _ *testing.T, w *World) { w.guarded.roll(ctx, "v2") },
	},
	{
		name: "scale-in that deletes the PVC", minor: kubernetes.SurplusFirst, parallel: true, deletesPVCs: true,
		images: map[string]string{"db-0": "v1", "db-1": "v1"}, lost: []string{"data-db-2"},
		play: func(ctx context.Context, _ *testing.T, w *World) { w.guarded.scale(ctx, 2) },
	},
	{
		name: "scale-out right after the PVC was deleted", minor: kubernetes.Oldest, deletesPVCs: true, images: threeAt("v2"), lost: []string{"data-db-2"},
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.guarded.scale(ctx, 2)
			w.until(ctx, t, "the PVC's deletion", func() bool { return w.claimUIDs()["data-db-2"] == "" && w.operator != nil })
			w.operator.frozenUntil = w.Clock.Now().Add(5 * time.Second)
			w.guarded.scale(ctx, 3)
			w.during(ctx, t, 10*time.Second, func() {})
			w.guarded.roll(ctx, "v2")
		},
	},
	{
		name: "drain that begins without an operator", minor: kubernetes.UnavailableFirst, images: threeAt("v1"),
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.operator.stop()
			w.operator, w.operatorAway = nil, true
			w.guarded.evict(w.pod("db-1"), 1)
			w.during(ctx, t, time.Second, func() {})
			w.operatorAway = false
			w.drain(ctx, t, "db-1")
		},
	},
	{
		name: "update after a scale-in that was called off while the pod was unready", minor: kubernetes.Oldest, deletesPVCs: true, images: threeAt("v2"),
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.holdScaleIn(ctx, t, 2)
			w.nodes.crash(ctx, w.pod("db-2"), time.Hour)
			w.guarded.scale(ctx, 3)
			w.guarded.roll(ctx, "v2")
			w.acmAway = false
		},
	},
	{
		name: "surplus pods fail during a held scale-in", minor: kubernetes.Oldest, deletesPVCs: true, images: threeAt("v1"),
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.holdScaleIn(ctx, t, 1)
			w.nodes.fail(ctx, w.pod("db-2"))
			w.awaitSuccessor(ctx, t, "db-2")
			w.nodes.kill(ctx, w.pod("db-1"))
			w.awaitSuccessor(ctx, t, "db-1")
			w.guarded.scale(ctx, 3)
			w.acmAway = false
		},
	},
	{
		name: "wanted pods fail behind a held surplus pod", minor: kubernetes.SurplusFirst, parallel: true,
		images: map[string]string{"db-0": "v1", "db-1": "v1"},
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.holdScaleIn(ctx, t, 2)
			w.nodes.kill(ctx, w.pod("db-0"))
			w.awaitSuccessor(ctx, t, "db-0")
			w.nodes.fail(ctx, w.pod("db-1"))
			w.awaitSuccessor(ctx, t, "db-1")
			w.acmAway = false
		},
	},
	{
		name: "the leader fails above a pod that was updated first and hangs", minor: kubernetes.UnavailableFirst, images: threeAt("v2"),
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.app.leader = "db-2"
			w.during(ctx, t, 5*time.Second, func() {})
			w.guarded.roll(ctx, "broken")
			w.until(ctx, t, "a lower pod that hangs", func() bool { return w.images()["db-0"] == "broken" || w.images()["db-1"] == "broken" })
			w.nodes.kill(ctx, w.pod("db-2"))
			w.awaitMissing(ctx, t)
			w.until(ctx, t, "a majority", func() bool { return w.watch.readyOf("db-2") })
			w.guarded.roll(ctx, "v2")
		},
	},
	{
		name: "drain of an updated pod below a raised partition", minor: kubernetes.Oldest, images: threeAt("v1"),
		play: func(ctx context.Context, t *testing.T, w *World) {
			w.guarded.updateBy(ctx, kubernetes.Rolling(2))
			w.guarded.roll(ctx, "v2")
			w.settle(ctx, t, patience)
			w.guarded.updateBy(ctx, kubernetes.Rolling(3))
			w.settle(ctx, t, patience)
			w.drain(ctx, t, "db-2")
		},
	},
}

// run plays the scenario with a fault after the operator's n-th write, 0 for none, and says how many writes it took.
func (s *guardedScenario) run(t *testing.T, n int, fault func(*World) error) int {
	t.Helper()
	ctx, w := t.Context(), begin(t, 11, "etcd")
	defer w.writeLog(t)
	w.createGuarded(ctx, s.minor, func(spec *appsv1.StatefulSetSpec) {
		if s.parallel {
			spec.PodManagementPolicy = appsv1.ParallelPodManagement
		}
		if s.deletesPVCs {
			spec.PersistentVolumeClaimRetentionPolicy.WhenScaled = kubernetes.Delete
		}
	})
	w.settle(ctx, t, patience)
	w.rest(ctx, t)
	pvcs, writes := w.claimUIDs(), 0
	w.onWrite = func(apiserver.Write) error {
		if writes++; writes != n {
			return nil
		}
		return fault(w)
	}
	s.play(ctx, t, w)
	w.settle(ctx, t, patience)
	w.rest(ctx, t)
	w.requireInvariants(t)
	left := w.claimUIDs()
	for _, name := range s.lost {
		require.NotEqual(t, pvcs[name], left[name], "%s", w.Tail(120))
		delete(pvcs, name)
		delete(left, name)
	}
	require.Equal(t, s.images, w.images(), "%s", w.Tail(120))
	require.Equal(t, pvcs, left, "%s", w.Tail(120))
	return writes
}

// TestGuardedScenarios: whatever dies or is lost after whichever write, the end is the same.
func TestGuardedScenarios(t *testing.T) {
	// Unless `make simulate` asks for all, one write in so many has a fault, and the faults take turns.
	const sparse = 15
	for _, s := range guardedScenarios {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			for n := range s.run(t, 0, nil) {
				for i, m := range misfortunes {
					if os.Getenv("ASSENT_MISFORTUNES") != "all" && (n%sparse != sparse/2 || n/sparse%len(misfortunes) != i) {
						continue
					}
					t.Run(fmt.Sprintf("%s after write %d", m.name, n+1), func(t *testing.T) {
						t.Parallel()
						s.run(t, n+1, m.strike)
					})
				}
			}
		})
	}
}
