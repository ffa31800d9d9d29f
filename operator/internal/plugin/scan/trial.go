package scan

import (
	"fmt"

	"assent.dev/assent/operator/api/v1alpha1"
)

// toTrial makes a plan hold nothing. It differs from the plan only in its Policy's mode, so the switch to Enforce gives what guard
// would have written. A trial never ends a guard.
func (g *group) toTrial(p *Plan) {
	now := g.state()
	own := g.policyNamed(p.Policy)
	observes := func(p *v1alpha1.Policy) bool { return p != nil && p.Spec.Mode == v1alpha1.PolicyObserve }
	switch guarded := len(now.policies) > 1 || len(now.policies) == 1 && !observes(now.own); {
	case p.Problem != "":
	case guarded:
		p.Problem, p.Instead = "it is guarded already, and --observe would end that; to want that, give its Policy mode: Observe, or run guard --off first", ""
	case observes(own):
	case own != nil:
		p.Problem = fmt.Sprintf("Policy %s has mode Enforce, and may guard other sets; copy it under another name with mode: Observe", own.Name)
	default:
		if p.Create == nil && g.runBy() != "" {
			g.byTargets(p)
			p.Label = false
		} else if p.Create == nil {
			p.Create = g.policy(p.Policy)
			p.Policy = p.Create.Name
		}
		if p.Create != nil {
			p.Create.Spec.Mode = v1alpha1.PolicyObserve
		}
	}
}

// Trial is the sentence for a plan whose new Policy holds nothing; empty for any other plan.
func (a *Application) Trial(kubectl func(namespace string, args ...string) string) string {
	p := a.Plan.Create
	if p == nil || p.Spec.Mode != v1alpha1.PolicyObserve {
		return ""
	}
	return fmt.Sprintf("This is a trial: nothing is held.\n  To see what would be: %s\n  To enforce it: %s", kubectl(a.Namespace, "assent", "status"),
		kubectl(a.Namespace, "patch", "policies.assent.dev", p.Name, "--type=merge", "-p", `{"spec":{"mode":"Enforce"}}`))
}
