package acmrequest

import (
	"assent.dev/assent/operator/api/v1alpha1"
)

// Meaning is how a reason ends, what ignoring it costs, and the setting that accepts it. What is not known is empty.
type Meaning struct {
	Ends    v1alpha1.ReasonEnd
	Cost    v1alpha1.ReasonCost
	Setting string
}

// OutageAccepted are the checks of a Policy that lets a set go although it can never spare a pod.
const OutageAccepted = `{"restart":{"outage":"unavoidable"}}`

// MeaningOf returns what the reason's rule declares. A final reason needs a decision, even if another ACM does not say so.
func MeaningOf(r v1alpha1.Reason) Meaning {
	if !ByPolicy(r) && (r.Code == CodePaused || r.Code == CodeOwnerBusy) {
		return Meaning{Ends: v1alpha1.EndsAsPlanned}
	}
	m := Meaning{Ends: r.Ends, Cost: r.Cost, Setting: r.Setting}
	if ByPolicy(r) && r.Kind == v1alpha1.KindFinal && r.Ends == "" {
		m.Ends = v1alpha1.EndsWithDecision
	}
	return m
}

// OnlyOrders reports whether the reason merely lets other pods go first, or waits a moment after a change.
func (m Meaning) OnlyOrders() bool {
	return m.Ends == v1alpha1.EndsByItself && m.Cost == v1alpha1.CostsNothing
}

// PassesInHealthyDrain reports whether a healthy application gives the reason during a drain, and soon no longer.
func PassesInHealthyDrain(r v1alpha1.Reason) bool {
	m := MeaningOf(r)
	isHarmless := m.Cost == v1alpha1.CostsNothing || m.Cost == v1alpha1.CostsPause
	return m.Ends == v1alpha1.EndsByItself && (isHarmless || !ByPolicy(r))
}
