package report

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/acm/inspect"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/upgrade"
)

func TestCordonHold(t *testing.T) {
	rule := func(code string, ends v1alpha1.ReasonEnd, cost v1alpha1.ReasonCost) v1alpha1.Reason {
		return v1alpha1.Reason{Code: code, Message: "why", Author: v1alpha1.AuthorPolicy, Ends: ends, Cost: cost}
	}
	deferred := func(reasons ...v1alpha1.Reason) inspect.Verdict {
		return inspect.Verdict{Verdict: acmrequest.Defer, Reasons: reasons}
	}
	needing := func(action string, v inspect.Verdict) inspect.Verdict {
		v.Needs = []string{action}
		return v
	}
	closedPDB := func(ends v1alpha1.ReasonEnd) v1alpha1.Reason {
		return v1alpha1.Reason{Code: acmrequest.CodeCapFull, Kind: v1alpha1.KindPDB, Message: "why", Ends: ends}
	}
	waitsFor := func(why string) *upgrade.Hold { return &upgrade.Hold{Reason: "shop/db-1 (" + why + ")"} }
	needsPerson := func(why string) *upgrade.Hold { return &upgrade.Hold{Reason: waitsFor(why).Reason, Final: true} }
	approved := inspect.Verdict{Verdict: acmrequest.Approve}
	primary := rule("cloudnative_pg.primary", v1alpha1.EndsByItself, v1alpha1.CostsPause)
	handover := rule("leader.transfer_first", v1alpha1.EndsByItself, v1alpha1.CostsPause)
	flush := rule("shop.flush", v1alpha1.EndsByItself, v1alpha1.CostsData)
	flush.Kind = v1alpha1.KindAwaitsAction
	primaryPDB := closedPDB(v1alpha1.EndsByItself)

	for name, c := range map[string]struct {
		obstacle v1alpha1.Reason
		verdict  inspect.Verdict
		err      error
		want     *upgrade.Hold
	}{
		"a healthy primary of CloudNativePG": {obstacle: primaryPDB, verdict: deferred(primary)},
		"a healthy primary of Patroni":       {obstacle: primaryPDB, verdict: needing("leader.transfer", deferred(handover))},
		"a preparation needs the mark":       {verdict: needing("shop.flush", deferred(primary, flush))},
		"a PDB of an unknown owner":          {obstacle: closedPDB(""), verdict: approved},
		"an ACM without previews":            {obstacle: primaryPDB, err: inspect.ErrUnsupported},
		"a lagging replica of CloudNativePG": {
			obstacle: primaryPDB, verdict: deferred(primary, rule("cloudnative_pg.lagging", v1alpha1.EndsByItself, v1alpha1.CostsData)),
			want: waitsFor("cloudnative_pg.lagging: why"),
		},
		"a lagging replica of Patroni": {
			obstacle: primaryPDB, verdict: deferred(rule("patroni.lagging", v1alpha1.EndsByItself, v1alpha1.CostsData)), want: waitsFor("patroni.lagging: why"),
		},
		"a closed window": {
			verdict: needing("leader.transfer", deferred(handover, rule("window.closed", v1alpha1.EndsAsPlanned, v1alpha1.CostsNothing))), want: waitsFor("window.closed: why"),
		},
		"a backup":               {obstacle: v1alpha1.Reason{Code: acmrequest.CodeOwnerBusy, Message: "why"}, verdict: deferred(primary), want: waitsFor("owner.busy: why")},
		"no facts":               {verdict: deferred(v1alpha1.Reason{Code: "facts.stale", Message: "why"}), want: waitsFor("facts.stale: why")},
		"no answer":              {err: errors.New("timeout"), want: waitsFor("no answer from the ACM: timeout")},
		"an unknown pod":         {want: waitsFor("no answer from the ACM: it has not seen the pod yet")},
		"a paused set":           {obstacle: v1alpha1.Reason{Code: acmrequest.CodePaused, Message: "why"}, verdict: approved, want: needsPerson("set.paused: why")},
		"a PDB that never opens": {obstacle: closedPDB(v1alpha1.EndsWithDecision), verdict: approved, want: needsPerson("cap.full: why")},
		"a denial": {
			verdict: inspect.Verdict{Verdict: acmrequest.Deny, Reasons: []v1alpha1.Reason{rule("shop.never", "", "")}}, want: needsPerson("shop.never: why"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			set := &v1alpha1.LiStatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "db"}}
			set.Spec.Guards = &v1alpha1.Guards{Owners: &[]metav1.OwnerReference{{Kind: "Cluster", Name: "db"}}}
			require.Equal(t, c.want, cordonHoldOf(set, "db-1", c.obstacle, drainPreviewOf(c.verdict, c.err)))
		})
	}
}
