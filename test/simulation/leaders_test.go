package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clocktesting "k8s.io/utils/clock/testing"

	"assent.dev/assent/acm/inprocess"
	"assent.dev/assent/operator/api/v1alpha1"
	acmv1 "assent.dev/assent/proto/acm/v1"
	"assent.dev/assent/test/simulation/apiserver"
)

// approvalsLast is how long a leader waits for the approvals of one that neither handed over nor was fenced.
const approvalsLast = 35 * time.Second

func TestAfterACrashOfAnEarlierReleasePodsAreAddedAndRestoredButNoneGoesUntilOldApprovalsHaveRunOut(t *testing.T) {
	w, ctx := atRest(t, 1, "default", 3), t.Context()
	w.orderlySince = w.Clock.Now()
	w.replaceOperator()
	began, before := w.Clock.Now(), w.podUIDs()
	w.scale(ctx, 4)
	w.nodes.must(w.user.Delete(ctx, w.pod(setName+"-0")))
	w.until(ctx, t, "a new and a restored pod", func() bool {
		now := w.podUIDs()
		return len(now) == 4 && now[setName+"-0"] != before[setName+"-0"]
	})
	require.Less(t, w.Clock.Since(began), approvalsLast)
	w.handOver() // which does not cut the wait short
	w.roll(ctx, "v2")
	w.until(ctx, t, "a grant", func() bool { return w.takenDown() > 0 })
	require.GreaterOrEqual(t, w.Clock.Since(began), approvalsLast)
	w.settle(ctx, t, patience)
}

func TestAHandoverCostsNoTime(t *testing.T) {
	w, ctx := atRest(t, 1, "default", 3), t.Context()
	w.during(ctx, t, approvalsLast, func() {})
	w.handOver()
	w.restartACM()
	began := w.Clock.Now()
	w.roll(ctx, "v2")
	w.until(ctx, t, "a grant", func() bool { return w.takenDown() > 0 })
	require.Less(t, w.Clock.Since(began), 5*time.Second)
}

// The old leader freezes in a rollout. The new one at once gives the only room to another pod. Then the old one wakes, with its
// approval still valid and its caches as they were.
func TestANewLeaderNeedNotWaitForOneThatFroze(t *testing.T) {
	for name, moment := range map[string]func(*World) bool{
		"with an approval": func(w *World) bool {
			return slices.ContainsFunc(w.mail, func(l *letter) bool {
				return slices.ContainsFunc(l.response.GetDecisions(), func(d *acmv1.Decision) bool { return d.GetVerdict() == acmv1.Verdict_VERDICT_APPROVE })
			})
		},
		"with a grant":             func(w *World) bool { return w.takenDown() > 0 },
		"with a delete on its way": func(w *World) bool { return w.API.Late() > 0 },
	} {
		t.Run(name, func(t *testing.T) {
			w, ctx := atRest(t, 1, "default", 3), t.Context()
			w.Clock.Step(approvalsLast)
			old := w.operator
			w.delay = func(apiserver.Write) bool { return w.operator == old }
			w.roll(ctx, "v2")
			w.until(ctx, t, "the moment", func() bool { return moment(w) })
			for _, l := range slices.Clone(w.mail) {
				if l.response != nil {
					w.carry(ctx, l)
				}
			}
			old.frozenUntil = w.Clock.Now().Add(time.Hour)
			began := w.Clock.Now()
			w.evict(ctx, "db-0")
			w.acmUp, w.acmAway = false, true // or the new leader would go on with the same pod
			w.startOperator()
			w.until(ctx, t, "the eviction's turn", func() bool {
				return w.state("db-0", v1alpha1.Disrupt) == v1alpha1.Waiting && w.openGrant("db-2") == nil
			})
			w.acmAway = false
			w.until(ctx, t, "a grant for the evicted pod", func() bool { return w.openGrant("db-0") != nil })
			require.Less(t, w.Clock.Since(began), 5*time.Second)

			w.operator.frozenUntil = w.Clock.Now().Add(time.Second) // it does not see what the old one does
			old.frozenUntil, old.held = time.Time{}, map[schema.GroupVersionKind]bool{statefulPodKind: true, podKind: true}
			for range 3 {
				for _, pod := range []string{"db-1", "db-2"} {
					old.enqueue(w.pod(pod))
				}
				for _, it := range sorted(old.queue) {
					old.reconcile(ctx, it)
				}
			}
			for w.API.Late() > 0 {
				w.land()
			}
			old.stop()
			require.Zero(t, w.watch.deletions, "%s", w.Tail(40))
			w.during(ctx, t, 10*time.Second, func() { require.LessOrEqual(t, w.downNow(), 1) })
			require.Positive(t, w.watch.deletions)
		})
	}
}

func TestALeaderThatWasReplacedAsksNothing(t *testing.T) {
	w, ctx := atRest(t, 1, "default", 3), t.Context()
	w.sessions++ // the Lease has passed to another
	approvals := w.watch.approvals
	w.roll(ctx, "v2")
	w.during(ctx, t, 10*time.Second, func() { require.Empty(t, w.mail) })
	require.Equal(t, approvals, w.watch.approvals)
}

func TestThePaceHoldsOverRestartsOfBothThoughThePodsThatWentAreGone(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	require.NoError(t, copyBundle(dir, "default"))
	const config = `{"apps": {"default": {"config": {"checks": {"operations": {"types": ["scale-out", "scale-in"]}, "pace": {"max_per_hour": 2}}}}}}`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "default", "data.json"), []byte(config), 0o600))
	clock, hooks := clocktesting.NewFakeClock(epoch), &acmHooks{}
	acm, err := inprocess.New(ctx, inprocess.Options{Bundles: dir, Clock: clock, Notify: hooks.notify, Refresh: hooks.refresh, EvaluationBudget: time.Minute})
	require.NoError(t, err)
	require.Empty(t, acm.Problems())
	w := newWorld(1, "default", acm, clock, hooks)
	w.create(ctx, 5, "v1")
	w.settle(ctx, t, patience)
	w.scale(ctx, 3)
	w.settle(ctx, t, patience)

	w.replaceOperator()
	w.restartACM()
	w.scale(ctx, 2)
	w.until(ctx, t, "pace.rate", func() bool { return strings.Contains(w.Tail(5), "defer pace.rate") })
	require.Len(t, w.podUIDs(), 3)
	w.Clock.Step(time.Hour)
	w.settle(ctx, t, patience)
}

// takenDown counts the grants to take one of today's pods down.
func (w *World) takenDown() (n int) {
	for name := range w.podUIDs() {
		n += len(w.watch.statefulPod(name).Spec.TakenDownAt)
	}
	return n
}

// skipWait sometimes lets the time pass that a new leader has to wait. Without it most steps after a crash would do nothing else.
func (w *World) skipWait() {
	if w.operator != nil && w.sessions > 1 && w.chance(20) {
		w.Clock.Step(max(0, approvalsLast-w.Clock.Since(w.orderlySince)))
	}
}
