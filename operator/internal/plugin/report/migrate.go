package report

import (
	"assent.dev/assent/operator/api/v1alpha1"
)

// This file has the migrations: it reads what versions before 0.1.0 have stored.

// noteStepsWithoutOutcome tells the user if the set has counts of held steps, but not their outcomes.
func (t *Trial) noteStepsWithoutOutcome(set *v1alpha1.LiStatefulSet) {
	w := set.Status.WouldHold
	if w != nil && w.Deferred+w.Denied > w.Steps.Total() {
		t.Lacks = append(t.Lacks, "the outcomes of the steps that an earlier release has recorded for "+set.Namespace+"/"+set.Name+"; status shows those")
	}
}
