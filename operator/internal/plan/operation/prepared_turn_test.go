package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/test/harness/wrap"
)

// deferredFor returns a deferral by shipped rules, or by the ACM for cap.preparing.
func deferredFor(codes ...string) LastDecision {
	last := LastDecision{Verdict: acmrequest.Defer}
	for _, code := range codes {
		r := wrap.Reason(code)
		r.Author = v1alpha1.AuthorPolicy
		if code == acmrequest.CodePreparing {
			r.Author = v1alpha1.AuthorACM
		}
		last.Reasons = append(last.Reasons, r)
	}
	return last
}

func TestPreparedStep(t *testing.T) {
	prepared, other := Ref{"db-0-dep-1", "db-1"}, Ref{"db-0-dep-1", "db-0"}
	for name, c := range map[string]struct {
		own, others          []string
		otherInFlight, stays bool
	}{
		"new leader":                       {own: []string{"leader.settling"}, stays: true},
		"new leader holds the other too":   {own: []string{"leader.settling"}, others: []string{"leader.settling", "cap.preparing"}, stays: true},
		"election":                         {own: []string{"leader.election"}, stays: true},
		"soak":                             {own: []string{"pace.soak"}, stays: true},
		"another pod restarts":             {own: []string{"budget.application", "leader.last"}, otherInFlight: true, stays: true},
		"a pod has failed":                 {own: []string{"budget.application"}},
		"the pod before it has to prepare": {own: []string{"leader.last"}, others: []string{"db.prepare", "cap.preparing"}},
		"the pod before it is held":        {own: []string{"leader.last"}, others: []string{"caught_up.lagging"}},
		"a member lags too":                {own: []string{"caught_up.lagging", "leader.settling"}},
		"closed window":                    {own: []string{"window.closed"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := app().set("db", 2, "r2").running("db", "r1", 0, 1)
			w.addOperation("db", v1alpha1.Deployment, 1, "r2", 0, 1)
			w.LastDecisions[prepared] = needing("decommission", "db-1")
			w.step()
			own := deferredFor(c.own...)
			own.NeedsSince = w.LastDecisions[prepared].NeedsSince
			if c.otherInFlight {
				w.approve("d", other.Operation, other.Pod).step()
			} else {
				w.LastDecisions[other] = deferredFor(c.others...)
			}
			w.LastDecisions[prepared] = own
			w.step()
			require.Equal(t, c.stays, len(w.Operations[0].Status.Instances[1].NeedsSince) > 0)
		})
	}
}

func TestRootCauseInMessage(t *testing.T) {
	sealed := &v1alpha1.RootCause{Code: "member.down", Subject: "pod/db-0", Message: "db-0 is sealed"}
	for name, c := range map[string]struct {
		reasons []string
		cause   *v1alpha1.RootCause
		want    string
	}{
		"a member is down": {[]string{"quorum.majority"}, sealed, "db-1: quorum.majority; root cause: db-0 is sealed"},
		"a later reason": {
			[]string{"leader.settling", "team.backup"}, &v1alpha1.RootCause{Code: "team.backup", ByPolicy: true, Subject: "pod/db-1", Message: "no backup"},
			"db-1: leader.settling; root cause: no backup",
		},
		"the reason itself":  {[]string{"team.backup"}, &v1alpha1.RootCause{Code: "team.backup", ByPolicy: true, Subject: "pod/db-1"}, "db-1: team.backup"},
		"an unrelated cause": {[]string{"window.closed"}, sealed, "db-1: window.closed"},
	} {
		t.Run(name, func(t *testing.T) {
			w := app().set("db", 2, "r2").running("db", "r1", 0, 1)
			w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
			w.LastDecisions[Ref{"db-0-dep-1", "db-1"}] = deferredFor(c.reasons...)
			w.step()
			w.Sets[0].Status.Cause = c.cause
			w.step()
			require.Equal(t, c.want, w.Operations[0].Status.Message)
			w.Sets[0].Status.Cause = nil
			w.step()
			require.Equal(t, "db-1: "+c.reasons[0], w.Operations[0].Status.Message)
		})
	}
}
