package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
	"assent.dev/assent/operator/internal/plan/policy"
)

func TestHold(t *testing.T) {
	refusal := func(code, revision string) acmrequest.Decision {
		return acmrequest.Decision{Verdict: acmrequest.Defer, Reasons: []v1alpha1.Reason{{Code: code}}, Revision: revision}
	}
	approval := func(revision string) acmrequest.Decision {
		return acmrequest.Decision{Verdict: acmrequest.Approve, Revision: revision}
	}
	for name, c := range map[string]struct {
		answers []acmrequest.Decision
		lifted  int
	}{
		"the facts have changed":        {[]acmrequest.Decision{approval("a")}, 0},
		"the rule is gone":              {[]acmrequest.Decision{approval("b")}, 1},
		"after a wait for facts":        {[]acmrequest.Decision{refusal("facts.behind", "b"), approval("b")}, 1},
		"another rule holds for now":    {[]acmrequest.Decision{refusal("leader.last", "b"), approval("b")}, 1},
		"another edit, then the facts":  {[]acmrequest.Decision{refusal("db.keep", "b"), approval("b")}, 0},
		"an ACM that names no revision": {[]acmrequest.Decision{approval("")}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			h, lifted := BlockingRule{}.afterRefusal(refusal("db.keep", "a")), 0
			for _, d := range c.answers {
				if h.liftedBy(d) {
					lifted++
				}
				h = h.afterRefusal(d)
			}
			require.Equal(t, c.lifted, lifted)
		})
	}
}

func TestPolicyDeleted(t *testing.T) {
	loaded := &v1alpha1.Policy{Status: v1alpha1.PolicyStatus{ObservedGeneration: 1}}
	for name, c := range map[string]struct {
		then func(*store)
		want string
	}{
		"steps wait": {func(*store) {}, acmrequest.CodeNoBundle},
		"a denial goes with it": {func(w *store) {
			w.Policy = loaded
			ref := Ref{"db-0-dep-1", "db-1"}
			denial := acmrequest.Decision{Stage: v1alpha1.StageRemove, Verdict: acmrequest.Deny, Reasons: []v1alpha1.Reason{{Code: "db.keep"}}}
			about := w.step().About[ref]
			w.LastDecisions[ref] = toRefusal(LastDecision{}, denial, about, w.Now)
			w.step()
			require.Equal(t, v1alpha1.Denied, w.Operations[0].Status.Instances[0].State)
			w.Policy = nil
		}, acmrequest.CodeNoBundle},
		"it is back":           {func(w *store) { w.Policy = loaded }, acmrequest.CodeNotAsked},
		"another is named":     {func(w *store) { w.Sets[0].Status.DecidedBy.Policy = "former" }, acmrequest.CodeNotAsked},
		"a bundle has decided": {func(w *store) { w.Sets[0].Status.PolicyObject = false }, acmrequest.CodeNotAsked},
	} {
		t.Run(name, func(t *testing.T) {
			w := app().set("db", 2, "r2").running("db", "r1", 0, 1)
			w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
			w.RunsActions, w.Sets[0].Status.PolicyObject, w.Sets[0].Status.DecidedBy = true, true, w.Sets[0].Decider()
			c.then(w)
			asked := w.step().About
			require.Equal(t, v1alpha1.Waiting, w.Operations[0].Status.Instances[0].State)
			require.Equal(t, c.want, w.Operations[0].Status.Instances[0].Reasons[0].Code)
			require.Equal(t, c.want == acmrequest.CodeNoBundle, len(asked) == 0)
		})
	}
}

// The operator may see a Policy before the ACM does, which would answer with the bundle of that name.
func TestNewPolicyNotYetSeen(t *testing.T) {
	for name, c := range map[string]struct {
		report policy.Report
		asked  bool
	}{
		"it is loading":        {policy.Report{}, false},
		"it has loaded":        {policy.Report{Current: true}, true},
		"its report fails":     {policy.Report{Silent: "cannot be reached"}, false},
		"it reads no Policies": {policy.Report{Silent: "unimplemented", Unsupported: true}, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := app().set("db", 2, "r2").running("db", "r1", 0, 1)
			w.addOperation("db", v1alpha1.Deployment, 1, "r2", 1)
			w.RunsActions, w.Sets[0].Status.PolicyObject, w.Sets[0].Status.DecidedBy = true, true, w.Sets[0].Decider()
			w.Policy = &v1alpha1.Policy{}
			w.Policy.Generation = 1
			require.Empty(t, w.step().About)
			w.Policy.Status = policy.Status(w.Policy, nil, 0, c.report, w.Now)
			require.Equal(t, c.asked, len(w.step().About) > 0)
		})
	}
}
