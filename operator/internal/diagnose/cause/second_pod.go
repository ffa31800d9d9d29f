package cause

import (
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/draining"
	"assent.dev/assent/operator/internal/model/pdb"
)

// SecondPod returns the command that lets a second pod take over before the set's only pod leaves its node.
// It returns the zero Way if the set cannot get one, or has the option already.
func (f *Finder) SecondPod() Way { return situation{Input: f.in}.consentToSecondPod() }

// SecondPod is like that of the Finder, for a drain whose hold a second pod would end.
func (c Cause) SecondPod() Way {
	s := c.at
	if s.op == nil || s.op.Spec.Type != v1alpha1.Disrupt || s.isUnavailable(s.pod) {
		return Way{}
	}
	r := s.stepReason
	// CloudNativePG gets no second instance while the policy refuses the drain.
	refusesOutage := r.Code == "restart.held" && !s.isGuarded()
	keepsPrimary := pdb.OutcomeOf(r) == pdb.NeverOpens && pdb.OwnerOfTarget(r.Subject).Operator != nil
	if !refusesOutage && !keepsPrimary && !isOnlyCopy(r) {
		return Way{}
	}
	return s.consentToSecondPod()
}

func (s situation) consentToSecondPod() Way {
	const consent = `{"disruption":{"onlyPod":"Surge"}}`
	switch {
	case !draining.CouldSurge(s.Set, s.Policies):
		return Way{}
	case s.isGuarded():
		return s.patchPolicy("let a second instance take over first, which needs room, a volume, and the component surge", consent)
	}
	return s.patchSpec("let a second pod take over first, which needs room, a volume, and a pod that joins by itself", consent)
}
