package scan

import (
	"encoding/json"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/cause"
)

// FinalHold is the to-do of an application that may never be able to spare a member.
type FinalHold struct {
	ToDo
	// Certain is false if that depends on the database's settings.
	Certain bool
}

// noteFinalHold announces that two members can never spare one.
func (a *advisor) noteFinalHold() {
	if !a.system.holds || a.pods() != 2 || acceptsOutage(a.own) {
		return
	}
	if a.ofPods() && a.own == nil && a.plan.Create == nil { // no label could name a new Policy
		return
	}
	why := "if each of the 2 members needs the other, as in a strict synchronous mode,"
	if a.system.votes {
		why = "2 members have no majority while one is away, so"
	}
	patch := func(policy string) string { return a.shell.AcceptOutage(a.members[0].Namespace, policy) }
	todo := ToDo{
		Text:    why + " drains and rollouts are held for good; add a third, or accept the outage",
		Command: a.writePolicy("-outage", "checks", a.shell.Words(cause.OutageAccepted), patch),
	}
	a.add(todo)
	a.access.FinalHold = &FinalHold{ToDo: todo, Certain: a.system.votes}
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
