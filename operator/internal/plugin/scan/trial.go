package scan

import (
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
)

// planTrial changes a plan so that its Policy has mode Observe. Nothing else differs, so a switch to Enforce gives what the guard command
// would have written. A trial never ends a guard.
func (g *group) planTrial(p *Plan) {
	now := g.currentState()
	own := g.policyNamed(p.Policy)
	observes := func(p *v1alpha1.Policy) bool { return p != nil && p.Spec.Mode == v1alpha1.PolicyObserve }
	guarded := len(now.policies) > 1 || (len(now.policies) == 1 && !observes(now.own))
	switch {
	case p.Problem != "":
	case guarded:
		p.Problem = "it is guarded already, and --observe would end that; to observe only, set mode: Observe in its Policy, or run guard --off first"
		p.Instead = ""
	case observes(own):
	case own != nil:
		p.Problem = fmt.Sprintf("Policy %s has mode Enforce, and may guard other sets; copy it under another name with mode: Observe", own.Name)
	default:
		if p.Create == nil && g.runBy() != "" {
			g.planWithTargets(p)
			p.Label = false
		} else if p.Create == nil {
			p.Create = g.newPolicy(p.Policy)
			p.Policy = p.Create.Name
		}
		if p.Create != nil {
			p.Create.Spec.Mode = v1alpha1.PolicyObserve
		}
	}
}

// TrialNote returns a note with the next commands if the plan's new Policy has mode Observe, and otherwise "".
func (a *Application) TrialNote(kubectl func(namespace string, args ...string) string) string {
	p := a.Plan.Create
	if p == nil || p.Spec.Mode != v1alpha1.PolicyObserve {
		return ""
	}
	return fmt.Sprintf("This is a trial: nothing is held.\n  To see what would be: %s\n  To enforce it: %s", kubectl(a.Namespace, "assent", "status"),
		kubectl(a.Namespace, "patch", "policies.assent.dev", p.Name, "--type=merge", "-p", `{"spec":{"mode":"Enforce"}}`))
}
