package drainable

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/guarding"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/drainability"
	"assent.dev/assent/test/harness/wrap"
)

var noon = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)

// idleSet has been Ready since noon.
func idleSet() *v1alpha1.LiStatefulSet {
	set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
	set.Status.Summary.Since = &metav1.Time{Time: noon}
	set.Status.Conditions = []metav1.Condition{
		{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: "Available", LastTransitionTime: metav1.NewTime(noon)},
	}
	return set
}

func notReady(reason string) *v1alpha1.LiStatefulSet {
	set := idleSet()
	set.Status.Conditions[0].Status = metav1.ConditionFalse
	set.Status.Conditions[0].Reason = reason
	return set
}

func standIn(g v1alpha1.Guards) *v1alpha1.LiStatefulSet {
	set := idleSet()
	set.Spec.Guards = &g
	return set
}

func with(set *v1alpha1.LiStatefulSet, f drainability.Finding) *v1alpha1.LiStatefulSet {
	set.Status.Conditions = AsItIs.Make(set, f, Suspicion{Since: noon.Add(-confirmFor)}, noon).Conditions
	return set
}

// deferred returns a preview with that many needs for a handover.
func deferred(needs int, codes ...string) Preview {
	p := Preview{Needs: slices.Repeat([]string{"leader.transfer"}, needs)}
	for _, code := range codes {
		r := wrap.Reason(code)
		r.Message = "why"
		p.Reasons = append(p.Reasons, r)
	}
	return p
}

// awaiting adds reasons that wait for an action.
func (p Preview) awaiting(codes ...string) Preview {
	for _, code := range codes {
		r := wrap.Reason(code)
		r.Kind = v1alpha1.KindAwaitsAction
		p.Reasons = slices.Insert(p.Reasons, 0, r)
	}
	return p
}

func declared(code string, ends v1alpha1.ReasonEnd) Preview {
	return Preview{Reasons: []v1alpha1.Reason{{Code: code, Author: v1alpha1.AuthorPolicy, Ends: ends}}}
}

func lagging(message string) drainability.Finding {
	return heldFinding(drainability.ReasonHeld, "db-0", v1alpha1.Reason{Code: "caught_up.lagging", Message: message})
}

func TestOfPod(t *testing.T) {
	pdb := func(ends v1alpha1.ReasonEnd) v1alpha1.Reason {
		return v1alpha1.Reason{Code: "cap.full", Kind: v1alpha1.KindPDB, Ends: ends}
	}
	for name, c := range map[string]struct {
		preview  Preview
		obstacle v1alpha1.Reason
		want     string
	}{
		"approved":                    {want: "True Approved "},
		"goes_last":                   {preview: deferred(0, "leader.settling", "primary.last"), want: "True Approved "},
		"handover":                    {preview: deferred(1, "leader.transfer_first", "shards.transfer_first"), want: "True Approved "},
		"undeclared_handover":         {preview: declared("leader.transfer_first", ""), want: "False Held leader.transfer_first"},
		"handover_and_lag":            {preview: deferred(1, "caught_up.lagging", "leader.transfer_first"), want: "False Held caught_up.lagging"},
		"own_preparation":             {preview: deferred(1, "team.evict_leaders"), want: "True Approved "},
		"own_preparation_and_window":  {preview: deferred(1, "team.evict_leaders", "window.closed"), want: "False PlannedHold window.closed"},
		"preparation_before_handover": {preview: deferred(1).awaiting("leader.transfer_first", "team.flush"), want: "True Approved "},
		"preparation_and_switchover":  {preview: deferred(1, "cloudnative_pg.primary").awaiting("team.flush"), want: "True Approved "},
		"preparation_and_lag":         {preview: deferred(1, "cloudnative_pg.primary", "cloudnative_pg.lagging").awaiting("team.flush"), want: "False Held cloudnative_pg.lagging"},
		"two_rules_need_one_handover": {preview: deferred(1).awaiting("leader.transfer_first", "acme.handover"), want: "True Approved "},
		"own_handover_and_lag":        {preview: deferred(1, "caught_up.lagging").awaiting("acme.handover"), want: "False Held caught_up.lagging"},
		"own_handover_after_window":   {preview: deferred(0, "window.closed").awaiting("acme.handover"), want: "False PlannedHold window.closed"},
		"owner_switches_over":         {preview: deferred(0, "cloudnative_pg.primary"), obstacle: pdb(v1alpha1.EndsByItself), want: "True Approved "},
		"owners_pdb_never_opens":      {obstacle: pdb(v1alpha1.EndsWithDecision), want: "False Held cap.full"},
		"owners_pdb_awaits_repair":    {obstacle: pdb(v1alpha1.EndsWithRepair), want: "False Held cap.full"},
		"unknown_owners_pdb":          {obstacle: pdb(""), want: "Unknown UnknownPDB "},
		"standby_behind":              {preview: deferred(0, "primary.last", "caught_up.lagging"), want: "False Held caught_up.lagging"},
		"blind":                       {preview: deferred(0, "facts.missing"), want: "False Held facts.missing"},
		"final":                       {preview: deferred(0, "quorum.single"), want: "False Held quorum.single"},
		"disk":                        {preview: deferred(0, "guard.disk_fails"), want: "False Held guard.disk_fails"},
		"window":                      {preview: deferred(0, "window.closed"), want: "False PlannedHold window.closed"},
		"window_and_lag":              {preview: deferred(0, "window.closed", "caught_up.lagging"), want: "False Held caught_up.lagging"},
		"planned_by_team":             {preview: declared("shop.backup", v1alpha1.EndsAsPlanned), want: "False PlannedHold shop.backup"},
		"repair_by_team":              {preview: declared("shop.backup", v1alpha1.EndsWithRepair), want: "False Held shop.backup"},
		"handover_by_nobody":          {preview: declared("leader.transfer_first", v1alpha1.EndsWithRepair), want: "False Held leader.transfer_first"},
		"paused":                      {obstacle: v1alpha1.Reason{Code: "set.paused"}, want: "False PlannedHold set.paused"},
		"closed_pdb":                  {obstacle: pdb(v1alpha1.EndsWithDecision), want: "False Held cap.full"},
		"in_line":                     {obstacle: v1alpha1.Reason{Code: "pod.busy"}, want: "True Approved "},
		"unreachable":                 {preview: Preview{Failure: "refused"}, want: "Unknown NoAnswer "},
		"not_deciding":                {preview: deferred(0, "acm.not_deciding"), want: "Unknown NoAnswer "},
		"no_preview":                  {preview: Preview{Unsupported: true}, want: "Unknown NoPreview "},
	} {
		t.Run(name, func(t *testing.T) {
			f := AsItIs.OfPod("db-0", c.obstacle, c.preview)
			require.Equal(t, c.want, fmt.Sprintf("%s %s %s", f.Status, f.Reason, f.Code))
		})
	}
}

func TestWith(t *testing.T) {
	window := AsItIs.OfPod("db-1", v1alpha1.Reason{}, deferred(0, "window.closed"))
	require.Equal(t, lagging(""), drainability.Approved().With(drainability.Approved()).With(lagging("")))
	require.Equal(t, window, drainability.Approved().With(window).With(drainability.Approved()))
	require.Equal(t, lagging(""), window.With(lagging("")))
}

func TestHoldsDrains(t *testing.T) {
	holdsDrains := func(set *v1alpha1.LiStatefulSet) bool {
		return AsItIs.NeedsPreviews(guarding.Of(set, guarding.Circumstances{}))
	}
	require.True(t, holdsDrains(idleSet()))
	require.True(t, holdsDrains(standIn(v1alpha1.Guards{Holds: &v1alpha1.Holds{v1alpha1.HeldDrains}})))
	require.False(t, holdsDrains(standIn(v1alpha1.Guards{Holds: &v1alpha1.Holds{v1alpha1.HeldRollouts}})))
	require.False(t, holdsDrains(standIn(v1alpha1.Guards{Hold: v1alpha1.HoldNone})))
}

func TestMake(t *testing.T) {
	t.Run("true_at_once_and_sorted", func(t *testing.T) {
		p := AsItIs.Make(idleSet(), drainability.Approved(), Suspicion{}, noon)
		require.Equal(t, v1alpha1.ConditionDrainable, p.Conditions[0].Type)
	})
	t.Run("healthy_set_causes_no_write", func(t *testing.T) {
		set := with(idleSet(), drainability.Approved())
		cold := AsItIs.Make(set, AsItIs.OfPod("db-0", v1alpha1.Reason{}, deferred(0, "facts.missing")), Suspicion{}, noon)
		require.Nil(t, cold.Conditions)
		warm := AsItIs.Make(set, drainability.Approved(), cold.Suspicion, noon.Add(cold.Again))
		require.Nil(t, warm.Conditions)
		require.Zero(t, warm.Suspicion)
		next := AsItIs.Make(set, drainability.Approved(), Suspicion{}, noon.Add(cold.Again+warm.Again))
		require.Equal(t, checkEvery, next.Again)
	})
	t.Run("hold_is_written_once_it_lasts", func(t *testing.T) {
		set := with(idleSet(), drainability.Approved())
		now := noon
		p := AsItIs.Make(set, lagging("not caught up: db-1"), Suspicion{}, now)
		for p.Conditions == nil {
			require.LessOrEqual(t, p.Again, maxRetry)
			now = now.Add(p.Again)
			p = AsItIs.Make(set, lagging("not caught up: db-1"), p.Suspicion, now)
		}
		require.Equal(t, 12*time.Second, now.Sub(noon))
		require.Equal(t, "db-0: caught_up.lagging: not caught up: db-1", p.Conditions[0].Message)
		require.LessOrEqual(t, p.Again, checkFaultEvery)
	})
	t.Run("facts_that_are_on_their_way_get_longer", func(t *testing.T) {
		set := with(idleSet(), drainability.Approved())
		listing := AsItIs.OfPod("db-0", v1alpha1.Reason{}, deferred(0, "facts.behind"))
		require.Nil(t, AsItIs.Make(set, listing, Suspicion{Since: noon}, noon.Add(confirmCollectingFor-time.Second)).Conditions)
		require.NotNil(t, AsItIs.Make(set, listing, Suspicion{Since: noon}, noon.Add(confirmCollectingFor)).Conditions)
	})
	t.Run("numbers_cause_no_write", func(t *testing.T) {
		set := with(idleSet(), lagging("db-1 is 12 s behind"))
		require.Nil(t, AsItIs.Make(set, lagging("db-1 is 72 s behind"), Suspicion{Since: noon}, noon.Add(time.Hour)).Conditions)
	})
	t.Run("another_member_does", func(t *testing.T) {
		set := with(idleSet(), lagging("db-1 is 12 s behind"))
		require.NotNil(t, AsItIs.Make(set, lagging("db-2 is 12 s behind"), Suspicion{Since: noon}, noon.Add(time.Hour)).Conditions)
	})
}

func TestIdle(t *testing.T) {
	onlyDrains := with(standIn(v1alpha1.Guards{Holds: &v1alpha1.Holds{v1alpha1.HeldDrains}}), drainability.Approved())
	edited := idleSet()
	edited.Generation++
	stuck := notReady("OperationsOpen")
	stuck.Status.Cause = &v1alpha1.RootCause{Stuck: true}
	deferring := notReady("OperationsOpen")
	deferring.Status.Cause = &v1alpha1.RootCause{ByPolicy: true, Since: &metav1.Time{Time: noon}}
	for name, c := range map[string]struct {
		set   *v1alpha1.LiStatefulSet
		after time.Duration
		want  bool
	}{
		"ready":                  {idleSet(), 0, true},
		"edited":                 {edited, 0, false},
		"rollout":                {notReady("OperationsOpen"), time.Hour, false},
		"stuck_rollout":          {stuck, 0, true},
		"rollout_just_deferred":  {deferring, BusyRetry - time.Second, false},
		"rollout_awaits_window":  {deferring, BusyRetry, true},
		"pod_restarts":           {notReady("Unavailable"), restartTime - time.Second, false},
		"pod_stays_down":         {notReady("Unavailable"), restartTime, true},
		"between_an_owners_pods": {onlyDrains, ownersPause - time.Second, false},
		"after_an_owners_pods":   {onlyDrains, ownersPause, true},
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, c.want, Idle([]v1alpha1.LiStatefulSet{*idleSet(), *c.set}, noon.Add(c.after)))
		})
	}
}

func TestCurrent(t *testing.T) {
	hold := lagging("not caught up: db-1")
	require.Nil(t, drainability.Current(idleSet()))
	require.Equal(t, &hold, drainability.Current(with(idleSet(), hold)))
	require.Equal(t, &hold, drainability.Current(with(notReady("Unavailable"), hold)))
	require.Nil(t, drainability.Current(with(notReady("Unavailable"), drainability.Approved())))
	require.Nil(t, drainability.Current(with(notReady("OperationsOpen"), hold)))
}

func TestSample(t *testing.T) {
	pods := make([]string, 100)
	for i := range pods {
		pods[i] = fmt.Sprint("db-", i)
	}
	t.Run("pods_take_turns", func(t *testing.T) {
		seen := map[string]bool{}
		for round := range 13 {
			sample := AsItIs.Sample(idleSet(), pods, Suspicion{}, noon.Add(time.Duration(round)*checkEvery))
			require.Len(t, sample, maxPods)
			for _, p := range sample {
				seen[p] = true
			}
		}
		require.Len(t, seen, len(pods))
	})
	t.Run("held_pod_comes_first", func(t *testing.T) {
		set := with(idleSet(), heldFinding(drainability.ReasonHeld, "db-2", v1alpha1.Reason{Code: "a.b"}))
		require.Equal(t, []string{"db-2", "db-0", "db-1"}, AsItIs.Sample(set, pods[:3], Suspicion{}, noon))
		require.Equal(t, "db-77", AsItIs.Sample(set, pods, Suspicion{Pod: "db-77"}, noon)[0])
	})
}
