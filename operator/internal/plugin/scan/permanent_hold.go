package scan

import (
	"encoding/json"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// notePermanentHold adds a to-do if the application has two members, and its policy may never let either go.
func (a *advisor) notePermanentHold() {
	if !a.system.mayHoldPermanently || a.countPods() != 2 || acceptsOutage(a.own) {
		return
	}
	if a.isPodGroup() && a.own == nil && a.plan.Create == nil { // no label could name a new Policy
		return
	}
	why := "if each of the 2 members needs the other, as in a strict synchronous mode,"
	if a.system.hasQuorum {
		why = "2 members have no majority while one is away, so"
	}
	patch := func(policy string) string { return a.shell.AcceptOutage(a.members[0].Namespace, policy) }
	a.addToDo(ToDo{
		Text:    why + " drains and rollouts are held for good; add a third, or accept the outage",
		Command: a.writePolicyCommand("-outage", "checks", a.shell.Words(acmrequest.OutageAccepted), patch),
	})
}

// acceptsOutage reports whether the Policy sets checks.restart.outage to unavoidable. The Policy may be nil.
func acceptsOutage(p *v1alpha1.Policy) bool {
	var checks struct{ Restart struct{ Outage string } }
	if p == nil || p.Spec.Checks == nil {
		return false
	}
	return json.Unmarshal(p.Spec.Checks.Raw, &checks) == nil && checks.Restart.Outage == "unavoidable"
}

func (g *group) countPods() (n int) {
	for _, m := range g.members {
		n += m.replicaCount()
	}
	return n
}
