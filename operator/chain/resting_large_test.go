//go:build integration

package chain

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/operation"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// large is a set of four blocks whose update goes one pod at a time. Its ACM holds everything back until a test lets it go.
func large(t *testing.T) *driven {
	t.Helper()
	t.Parallel()
	d := newDriven(t, 4*v1alpha1.BlockSize)
	d.roll()
	return d
}

func TestAChangedPodTakesNoMoreReadsInSixBlocksThanInTwo(t *testing.T) {
	t.Parallel()
	cost := func(blocks int32) (restored, rolled map[string]int) {
		d := newDriven(t, blocks*v1alpha1.BlockSize)
		restored = d.counting(func() { d.lose("db-8") })
		d.roll()
		return restored, d.counting(func() { d.update(3) })
	}
	fewRestored, fewRolled := cost(2)
	manyRestored, manyRolled := cost(6)
	require.Positive(t, fewRolled["listed"])
	for what, pair := range map[string][2]map[string]int{"restored": {fewRestored, manyRestored}, "rolled": {fewRolled, manyRolled}} {
		require.Zero(t, pair[1]["listed live"], what)
		for _, figure := range []string{"listed", "named"} {
			require.LessOrEqual(t, pair[1][figure], pair[0][figure]*11/10, "%s: objects %s", what, figure)
		}
	}
}

func TestAPodThatFailsInARestingBlockStopsTheNextStep(t *testing.T) {
	d := large(t)
	d.allow = 1
	d.until("a question", func() bool { return d.acm.pending != nil })
	require.NotNil(t, d.acm.pending.State.Omitted)
	d.acm.deliver()
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	require.Zero(t, d.allow)
	require.Len(t, d.deleted, d.warm, "the approval was given without knowing of db-3")
}

func TestAWatchThatIsStuckDoesNotHideAFailedPodInARestingBlock(t *testing.T) {
	d := large(t)
	d.pass(5 * time.Second)
	d.stuck = true
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	d.allow = 3
	live := d.counting(func() { d.pass(20 * time.Second) })
	require.Positive(t, live["listed live"], "without an echo the Pods are listed")
	require.Len(t, d.deleted, d.warm)
}

func TestSlowPodsAreConfirmedByAnEchoAndNotByAList(t *testing.T) {
	d := large(t)
	cost := d.counting(func() {
		for range 3 {
			d.pass(10 * time.Second)
			d.update(1)
		}
	})
	require.Zero(t, cost["listed live"])
	require.Equal(t, 3, cost["echoes"])
}

// withoutIdleBlocks is large, but every reconcile reads all pods, as with an ACM without takes_omitted.
func withoutIdleBlocks(t *testing.T) *driven {
	t.Helper()
	t.Parallel()
	d := newDriven(t, 2*v1alpha1.BlockSize)
	d.acm.whole = true
	d.roll()
	return d
}

func TestAnEchoSparesTheListWhereNoBlockIsIdle(t *testing.T) {
	d := withoutIdleBlocks(t)
	cost := d.counting(func() {
		d.pass(10 * time.Second)
		d.update(1)
	})
	require.Zero(t, cost["listed live"])
	require.Equal(t, 1, cost["echoes"])
}

func TestAWatchThatIsStuckDoesNotHideAFailedPodWhereNoBlockIsIdle(t *testing.T) {
	d := withoutIdleBlocks(t)
	d.pass(5 * time.Second)
	d.stuck = true
	d.setReady("db-3", corev1.ConditionFalse)
	d.pass(5 * time.Second)
	d.allow = 3
	live := d.counting(func() { d.pass(20 * time.Second) })
	require.Positive(t, live["listed live"], "without an echo the Pods are listed")
	require.Len(t, d.deleted, d.warm)
}

func TestAStepInARestingBlockGoesWhenThePolicyDefersAllOthers(t *testing.T) {
	d := large(t)
	d.acm.evaluate = func(_ acmrequest.Question, i *acmv1.Instance) acmrequest.Decision {
		if i.Pod != "db-5" {
			return deferred("zone.other", "another zone is being updated")
		}
		return acmrequest.Decision{Verdict: acmrequest.Approve}
	}
	began := d.clock.Now()
	d.until("db-5 goes", func() bool { return slices.Contains(d.deleted, "db-5") })
	require.Less(t, d.clock.Since(began), operation.Heartbeat+2*time.Second)
}

func TestAnACMThatTakesNoPartGetsWholeRequestsAndItsAnswerToAPartIsDropped(t *testing.T) {
	d := large(t)
	d.acm.whole, d.allow = true, 1
	d.until("a question", func() bool { return d.acm.pending != nil })
	require.NotNil(t, d.acm.pending.State.Omitted)
	asked := len(d.acm.questions)
	d.until("the next question", func() bool { return len(d.acm.questions) > asked })
	require.Len(t, d.deleted, d.warm)
	d.update(2)
	for _, q := range d.acm.questions[asked:] {
		require.Nil(t, q.State.Omitted)
		require.GreaterOrEqual(t, len(q.State.Pods), int(d.pods)-1)
	}
}
