package drainable

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/probe"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/model/drainability"
)

func TestWhatClosesThePDB(t *testing.T) {
	denied := declared("team.never", "")
	denied.Denied = true
	prepared := declared("team.backup", v1alpha1.EndsAsPlanned)
	prepared.Needs = []string{"backup"}
	for name, c := range map[string]struct {
		preview  Preview
		obstacle string
		want     string
	}{
		"an approval":                    {Preview{}, "", ""},
		"a window":                       {deferred(0, "window.closed"), "", "window.closed"},
		"a freeze beside a sick member":  {deferred(0, "caught_up.lagging", "window.freeze"), "", "window.freeze"},
		"a decision":                     {declared("restart.held", v1alpha1.EndsWithDecision), "", "restart.held"},
		"a denial that declares nothing": {denied, "", "team.never"},
		"a pause":                        {Preview{}, acmrequest.CodePaused, acmrequest.CodePaused},
		"a handover":                     {deferred(1, "leader.transfer_first"), "", ""},
		"a preparation":                  {prepared, "", ""},
		"a lagging replica":              {deferred(0, "caught_up.lagging"), "", ""},
		"another node's turn":            {Preview{}, acmrequest.CodeNodeTurn, ""},
		"no answer":                      {Preview{Failure: "refused"}, "", ""},
	} {
		outlook := Outlook{}.With(v1alpha1.Reason{Code: c.obstacle}, c.preview)
		require.Equal(t, c.want, outlook.With(v1alpha1.Reason{}, Preview{}).WaitsFor, name)
	}
}

func TestWhenThePDBOpens(t *testing.T) {
	closed := idleSet()
	closed.Status.DrainsWaitFor = "window.closed"
	next := func(set *v1alpha1.LiStatefulSet, p Preview, suspicion Suspicion) Plan {
		found := AsItIs.OfPod("db-0", v1alpha1.Reason{}, p)
		return AsItIs.Make(set, found, suspicion, noon).WithOutlook(set, found, Outlook{}.With(v1alpha1.Reason{}, p))
	}
	confirmed := Suspicion{Since: noon.Add(-time.Hour)}

	require.Equal(t, new("window.closed"), next(idleSet(), deferred(0, "window.closed"), Suspicion{}).DrainsWaitFor)
	require.Nil(t, next(closed, deferred(0, "window.closed"), confirmed).DrainsWaitFor)
	require.Nil(t, next(closed, deferred(0, acmrequest.CodeFactsBehind), Suspicion{}).DrainsWaitFor, "each check begins without facts")
	require.Nil(t, next(closed, Preview{Failure: "refused"}, confirmed).DrainsWaitFor)
	require.Equal(t, new(""), next(closed, Preview{}, Suspicion{}).DrainsWaitFor)
	require.Equal(t, new(""), next(closed, deferred(0, "caught_up.lagging"), confirmed).DrainsWaitFor)

	approved := with(idleSet(), drainability.Approved())
	require.Equal(t, 7*time.Second, next(approved, Preview{ChangesIn: 7 * time.Second}, Suspicion{}).Again)
	require.LessOrEqual(t, next(approved, Preview{ChangesIn: time.Hour}, Suspicion{}).Again, checkEvery)
}

func TestPDBStaysOpenForEvictionsWithoutTheWebhook(t *testing.T) {
	refuses := idleSet()
	refuses.Spec.Eviction = &v1alpha1.Eviction{Unanswered: v1alpha1.UnansweredRefuse}
	leavesItToPDB := probe.Installation{Unanswered: v1alpha1.UnansweredPDB}
	require.True(t, MayClosePDB(idleSet(), probe.Installation{}))
	require.True(t, MayClosePDB(refuses, leavesItToPDB))
	require.False(t, MayClosePDB(idleSet(), leavesItToPDB))
	require.False(t, MayClosePDB(refuses, probe.Installation{ExemptsAccounts: true}))
}
