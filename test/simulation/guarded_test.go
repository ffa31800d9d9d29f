package simulation

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/utils/ptr"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/test/simulation/kubernetes"
)

// wishesLast is when the operator removes its record of an eviction: the last write of a settled set.
const wishesLast = 10 * time.Minute

// TestGuardedSimulation is a labeled StatefulSet under random faults. Then a scale-in is held while pods fail, and they must come
// back. In the end the set is as desired.
func TestGuardedSimulation(t *testing.T) {
	for _, seed := range seeds(t) {
		t.Run(fmt.Sprintf("seed-%d", seed), func(t *testing.T) {
			t.Parallel()
			runGuarded(t, seed)
		})
	}
}

// beginGuarded makes the world of a seed. Any 48 seeds in a row have every combination of pod management policy, strategy,
// whenScaled and release; the first seven have each value.
func beginGuarded(t *testing.T, seed uint64) *World {
	t.Helper()
	w := begin(t, seed, []string{"etcd", "default", "etcd", "default", "etcd"}[seed%5])
	if seed%5 == 3 {
		w.careless = &careless{w: w, last: map[string]string{}}
	}
	minor := []kubernetes.Minor{kubernetes.Oldest, kubernetes.SurplusFirst, kubernetes.UnavailableFirst}[seed%3]
	w.createGuarded(t.Context(), minor, func(s *appsv1.StatefulSetSpec) {
		if seed%2 == 1 {
			s.PodManagementPolicy = appsv1.ParallelPodManagement
		}
		s.UpdateStrategy = []appsv1.StatefulSetUpdateStrategy{kubernetes.Rolling(0), kubernetes.BareRolling(), kubernetes.Rolling(2), kubernetes.OnDelete()}[seed/2%4]
		if (seed+seed/4+seed/8)%2 == 1 {
			s.PersistentVolumeClaimRetentionPolicy.WhenScaled = kubernetes.Delete
		}
		if w.chance(300) {
			s.PersistentVolumeClaimRetentionPolicy.WhenDeleted = kubernetes.Delete
		}
		if w.chance(300) {
			s.RevisionHistoryLimit = ptr.To[int32](0)
		}
	})
	if w.chance(300) {
		w.guarded.addPDB(t.Context())
	}
	return w
}

func runGuarded(t *testing.T, seed uint64) *World {
	t.Helper()
	ctx, w := t.Context(), beginGuarded(t, seed)
	defer w.keep(t, seed)
	g, upkeep, meddled := w.guarded, w.chance(600), w.chance(200)
	w.localDisks = upkeep && w.chance(500)
	w.settle(ctx, t, patience)
	w.trouble(ctx, t, upkeep, func(i int) {
		switch i % 150 {
		case 0:
			g.whim(ctx)
		case 75:
			g.strike(ctx)
		}
		if meddled && w.chance(5) {
			w.meddle(ctx)
		}
	})

	w.acmUp, w.acmAway = false, true
	w.awaitMissing(ctx, t)
	g.scale(ctx, max(1, *g.set().Spec.Replicas-1-w.Rand.Int32N(2)))
	for range 3 {
		w.during(ctx, t, 2*time.Second, func() {})
		g.strike(ctx)
		w.awaitMissing(ctx, t)
	}
	w.acmAway = false

	g.pause(ctx, "")
	g.scale(ctx, 3)
	g.roll(ctx, "v9")
	w.finishRollout(ctx, t)
	w.Clock.Step(wishesLast)
	w.quiet(ctx, t)
	require.Positive(t, w.watch.approvals)
	return w
}

// awaitMissing steps until every pod is back that must come back.
func (w *World) awaitMissing(ctx context.Context, t testing.TB) {
	t.Helper()
	for end := w.Clock.Now().Add(3 * time.Minute); w.guarded.watch.missing() != nil && w.Clock.Now().Before(end); {
		w.Step(ctx)
		w.requireInvariants(t)
	}
	require.NoError(t, w.guarded.watch.missing(), "%s", w.Tail(120))
}

// finishRollout does what is left to a person, and settles with every pod at the set's template.
func (w *World) finishRollout(ctx context.Context, t testing.TB) {
	t.Helper()
	g := w.guarded
	if kubernetes.Partition(g.set()) > 0 {
		g.updateBy(ctx, kubernetes.Rolling(0))
	}
	w.until(ctx, t, "the end of the rollout, or advice", func() bool {
		w.withoutProof = g.unrecordedSurplus()
		return !g.evictOutdated() && w.settled() == nil || g.toldToScaleOut()
	})
	w.withoutProof = nil
	if g.toldToScaleOut() {
		wanted := g.set().Spec
		g.wantEveryPod(ctx)
		w.until(ctx, t, "the repair of the surplus pods", func() bool { return !g.evictOutdated() && w.settled() == nil })
		g.edit(ctx, "the scale-in again", func(s *appsv1.StatefulSet) { s.Spec = wanted })
	}
	w.settle(ctx, t, patience)
}

// unrecordedSurplus returns the members whose scale-in needs a consent, since they broke before the ACM said anything of their data.
func (g *guarded) unrecordedSurplus() (names []string) {
	for _, s := range objects[*v1alpha1.StatefulPod](g.w, statefulPodKind) {
		if s.Annotations[v1alpha1.AnnotationCopies] == "" && !kubernetes.Wants(g.set(), s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}
