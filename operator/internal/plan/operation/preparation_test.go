package operation

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

func TestPreparation(t *testing.T) {
	ref := Ref{"db-0-dep-1", "db-1"}
	answer := func(w *store, d LastDecision) {
		w.LastDecisions[ref] = toRefusal(w.LastDecisions[ref], acmrequest.Decision{Verdict: d.Verdict, Reasons: d.Reasons, Needs: d.Needs, MaxPreparing: d.MaxPreparing}, About{}, w.Now)
	}
	// db-1 was asked to evict at noon, a minute ago.
	begin := func() *store {
		w := app().set("db", 2, "r2").running("db", "r1", 0, 1)
		w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
		answer(w, needing("evict", "db-1"))
		w.step()
		w.Now = noon.Add(time.Minute)
		return w
	}
	ofSeveral := func(code string) func(*store) {
		return func(w *store) {
			answer(w, LastDecision{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{{Code: code}}, MaxPreparing: 2})
		}
	}
	ofRule := func(r v1alpha1.Reason) func(*store) {
		r.Author = v1alpha1.AuthorPolicy
		return func(w *store) {
			answer(w, LastDecision{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{r}})
		}
	}
	type times = map[string]time.Time
	for name, c := range map[string]struct {
		then func(*store)
		want times
	}{
		"asked again":                {func(w *store) { answer(w, needing("evict", "db-1")) }, times{"evict": noon}},
		"a further need":             {func(w *store) { answer(w, needing("flush", "db-1")) }, times{"evict": noon, "flush": noon.Add(time.Minute)}},
		"operator restart":           {func(w *store) { w.LastDecisions = nil }, times{"evict": noon}},
		"stale facts":                {func(w *store) { answer(w, said(acmrequest.Defer, "facts.stale")) }, times{"evict": noon}},
		"in flight":                  {func(w *store) { w.approve("d", ref.Operation, ref.Pod).step() }, times{"evict": noon}},
		"another reason":             {func(w *store) { answer(w, said(acmrequest.Defer, "caught_up.lagging")) }, times{}},
		"an unknown fact":            {ofRule(v1alpha1.Reason{Code: "db.silent", Kind: v1alpha1.KindUnknownFact}), times{"evict": noon}},
		"a rule with the ACM's code": {ofRule(v1alpha1.Reason{Code: "facts.stale"}), times{}},
		"no approval":                {func(w *store) { answer(w, said(acmrequest.Defer, "policy.no_approval")) }, times{}},
		"one of several waits":       {ofSeveral("pace.soak"), times{"evict": noon}},
		"one of several gives way":   {ofSeveral(acmrequest.CodePreparing), times{}},
		"paused":                     {func(w *store) { w.Sets[0].Spec.Paused = v1alpha1.PausedAll }, times{}},
		"called off":                 {func(w *store) { w.stage("db", "r1") }, times{}},
	} {
		t.Run(name, func(t *testing.T) {
			w := begin()
			c.then(w)
			q, stored, sent := w.step().Request.State, times{}, times{}
			for action, since := range w.Operations[0].Status.Instances[0].NeedsSince {
				stored[action], sent[action] = since.Time, q.Instances[0].Needs[action].Since.AsTime()
			}
			require.Equal(t, c.want, stored)
			require.Equal(t, c.want, sent)
			require.Len(t, q.Preparing, min(len(c.want), 1))
		})
	}
	t.Run("the ACM learns of a preparation that was given up", func(t *testing.T) {
		w := begin()
		require.Nil(t, w.step().Request.State.Instances[0].PreparedUntil)
		ofRule(v1alpha1.Reason{Code: "team.backup"})(w)
		w.step()
		w.Now = noon.Add(time.Hour)
		for _, then := range []func(*store){ofRule(v1alpha1.Reason{Code: "window.freeze"}), func(w *store) { w.LastDecisions = nil }} {
			then(w)
			sent := w.step().Request.State.Instances[0]
			require.Empty(t, sent.Needs)
			require.Equal(t, noon, sent.PreparedSince.AsTime())
			require.Equal(t, noon.Add(time.Minute), sent.PreparedUntil.AsTime())
		}
	})
	t.Run("missing times are written", func(t *testing.T) {
		w := begin()
		w.Operations[0].Status.Instances[0].NeedsSince = nil
		require.Len(t, w.step().Statuses, 1)
	})
	t.Run("a change of needs is urgent", func(t *testing.T) {
		w := begin()
		w.RunsActions = true
		urgentAfter := func(d LastDecision) bool {
			answer(w, d)
			return w.step().Statuses[0].Urgent
		}
		require.True(t, urgentAfter(needing("flush", "db-1")), "a further call")
		require.True(t, urgentAfter(needing("flush", "db-0")), "another subject")
		require.True(t, urgentAfter(said(acmrequest.Defer, "caught_up.lagging")), "an undo")
		require.False(t, urgentAfter(said(acmrequest.Defer, "window.closed")), "only another reason")
		require.True(t, urgentAfter(needing("evict", "db-1")), "a first call")
		w.Operations[0].Status = v1alpha1.OperationStatus{}
		require.True(t, urgentAfter(needing("evict", "db-1")), "a call in the first status")
		w.Operations[0].Status = v1alpha1.OperationStatus{}
		require.False(t, urgentAfter(said(acmrequest.Defer, "caught_up.lagging")), "a first status without a call")
	})
	t.Run("records", func(t *testing.T) {
		w := begin()
		w.Policy = &v1alpha1.Policy{Status: v1alpha1.PolicyStatus{Actions: []v1alpha1.ActionRecord{{
			Application: "app", Set: "db", Operation: ref.Operation, Pod: ref.Pod, Index: 1, Need: v1alpha1.Need{Action: "evict"},
			Since: metav1.NewTime(noon), Undo: &v1alpha1.Call{}, Failure: "503",
		}}}}
		require.Equal(t, []string{"db-1 Waiting action.failed"}, states(w.step(), w, ref.Operation))
		r := &w.Policy.Status.Actions[0]
		r.Failure, r.CalledAt, w.LastDecisions = "", wholeSeconds(w.Now), nil
		p := w.step()
		require.Equal(t, []string{"db-1 Waiting etcd.not_yet"}, states(p, w, ref.Operation))
		require.Equal(t, w.Now, p.Request.State.Instances[0].Needs["evict"].CalledAt.AsTime())

		answer(w, said(acmrequest.Defer, "caught_up.lagging"))
		require.Len(t, w.step().Request.State.Preparing, 1, "the undo is owed")
		answer(w, needing("evict", "db-1"))
		require.Nil(t, w.step().Request.State.Instances[0].Needs["evict"].CalledAt, "that call is being undone")
	})
}
