package scan

import (
	"encoding/json"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/cause"
)

// finalHold announces that two members can never spare one. The team's own Policy may be nil.
func (g *group) finalHold(own *v1alpha1.Policy, plan *Plan) []ToDo {
	if g.system == nil || !g.system.holds || g.pods() != 2 || acceptsOutage(own) {
		return nil
	}
	if g.ofPods() && own == nil && plan.Create == nil { // no label could name a new Policy
		return nil
	}
	why := "if each of the 2 members needs the other, as in a strict synchronous mode,"
	if g.system.votes {
		why = "2 members have no majority while one is away, so"
	}
	todo := ToDo{Text: why + " drains and rollouts are held for good; add a third, or accept the outage"}
	namespace := g.members[0].Namespace
	name := g.name // as why calls it
	if name == g.system.Policy {
		name += "-outage"
	}
	switch {
	case own != nil || plan.Create != nil:
		todo.Command = g.shell.AcceptOutage(namespace, plan.Policy)
	case g.policyNamed(name) != nil:
		todo.Command = g.shell.AcceptOutage(namespace, name) + " && " + g.byHand(name)
	default:
		todo.Command = g.shell.NewPolicy(namespace, name, g.system.Policy, "checks", g.shell.Words(cause.OutageAccepted)) + " && " + g.byHand(name)
	}
	return []ToDo{todo}
}

func acceptsOutage(p *v1alpha1.Policy) bool {
	var checks struct{ Restart struct{ Outage string } }
	return p != nil && p.Spec.Checks != nil && json.Unmarshal(p.Spec.Checks.Raw, &checks) == nil && checks.Restart.Outage == "unavoidable"
}

func (g *group) pods() (n int) {
	for _, m := range g.members {
		n += m.replicas()
	}
	return n
}
