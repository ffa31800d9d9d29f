package wouldhold

import (
	"cmp"
	"slices"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

const (
	// maxLast is how many held steps a status keeps.
	maxLast = 10
	// maxCounted is for how many pods a status remembers the last step.
	maxCounted = 128
)

// countSteps counts the steps in the status, and returns those that have changed it.
func countSteps(status *v1alpha1.LiStatefulSetStatus, steps []Step) (counted []Step) {
	status.WouldHold = cmp.Or(status.WouldHold, &v1alpha1.WouldHold{})
	for i := range steps {
		if countStep(status.WouldHold, &steps[i], outcomeOf(&steps[i], status)) {
			counted = append(counted, steps[i])
		}
	}
	return counted
}

// countStep counts a step once, although it has several stages, and an eviction that a PDB refuses is repeated. A later try may move
// the step to another outcome. It reports whether the sum has changed.
func countStep(sum *v1alpha1.WouldHold, s *Step, outcome v1alpha1.StepOutcome) bool {
	heldBefore := false
	at := slices.IndexFunc(sum.Counted, func(c v1alpha1.CountedStep) bool { return c.Pod == s.Pod && c.ID == s.ID })
	if at >= 0 {
		before := sum.Counted[at].Outcome
		if !replacesOutcome(outcome, before, s.RefusedByPDB) {
			return false
		}
		*counterOf(&sum.Steps, before)--
		heldBefore = before != v1alpha1.StepApproved && before != v1alpha1.StepNotJudged
	}
	*counterOf(&sum.Steps, outcome)++
	sum.Counted = rememberStep(sum.Counted, v1alpha1.CountedStep{Pod: s.Pod, ID: s.ID, Outcome: outcome})
	if outcome == v1alpha1.StepHeld {
		sum.Example = new(s.ObservedStep)
	}
	if s.wouldWait() && !heldBefore && !isInLast(sum, s.ObservedStep) {
		addToLast(sum, s.ObservedStep)
	}
	return true
}

// byWeight are the outcomes with a verdict. A step counts under the weightiest of its tries: if the policy still objects once the PDB
// gives way, it would have prevented something.
var byWeight = []v1alpha1.StepOutcome{v1alpha1.StepApproved, v1alpha1.StepHeldByPDB, v1alpha1.StepNoFacts, v1alpha1.StepHeld}

// replacesOutcome reports whether a further try moves a step from its stored outcome.
func replacesOutcome(next, stored v1alpha1.StepOutcome, refusedByPDB bool) bool {
	switch {
	case next == stored, stored == v1alpha1.StepHeld:
		return false
	case stored == v1alpha1.StepNotJudged:
		return true
	case next == v1alpha1.StepNotJudged: // a missing verdict counts only for the try that evicts or deletes the pod
		return !refusedByPDB
	}
	return slices.Index(byWeight, next) > slices.Index(byWeight, stored)
}

func counterOf(counts *v1alpha1.StepCounts, outcome v1alpha1.StepOutcome) *int64 {
	switch outcome {
	case v1alpha1.StepApproved:
		return &counts.Approved
	case v1alpha1.StepHeld:
		return &counts.Held
	case v1alpha1.StepNoFacts:
		return &counts.NoFacts
	case v1alpha1.StepHeldByPDB:
		return &counts.HeldByPDB
	}
	return &counts.NotJudged
}

// rememberStep stores the step as its pod's last one. A full list drops its oldest step, but spares those that a drainer may still repeat.
func rememberStep(counted []v1alpha1.CountedStep, step v1alpha1.CountedStep) []v1alpha1.CountedStep {
	counted = slices.DeleteFunc(counted, func(c v1alpha1.CountedStep) bool { return c.Pod == step.Pod })
	if len(counted) >= maxCounted {
		oldest := max(0, slices.IndexFunc(counted, func(c v1alpha1.CountedStep) bool { return c.Outcome != v1alpha1.StepHeldByPDB }))
		counted = slices.Delete(counted, oldest, oldest+1)
	}
	return append(counted, step)
}

// addToLast adds a step that would have been held to Denied or Deferred, and puts it first in Last.
func addToLast(sum *v1alpha1.WouldHold, s v1alpha1.ObservedStep) {
	if s.Verdict == string(acmrequest.Deny) {
		sum.Denied++
	} else {
		sum.Deferred++
	}
	sum.Last = slices.Insert(sum.Last[:min(len(sum.Last), maxLast-1)], 0, s)
}
