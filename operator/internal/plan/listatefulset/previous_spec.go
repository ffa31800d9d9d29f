package listatefulset

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"

	"assent.dev/assent/operator/api/v1alpha1"
)

// recordSpecs fills observedSpec and previousSpec of the next status.
func (v *view) recordSpecs(next *v1alpha1.LiStatefulSetStatus) {
	set := v.in.Set
	if v.facts.revisions.problem != nil { // no part of an invalid edit has an effect
		next.ObservedSpec = set.Status.ObservedSpec
		next.PreviousSpec = set.Status.PreviousSpec
		return
	}
	next.ObservedSpec = &v1alpha1.RecordedSpec{
		Revision: next.UpdateRevision, Canaries: set.Spec.Canaries,
		Replicas: v.wanted, FirstIndex: set.FirstIndex(), ReservedIndices: set.Spec.ReservedIndices,
	}
	isUnfinished := next.CurrentRevision != next.UpdateRevision || v.pending || v.facts.revisions.canaryProblem != nil
	if isUnfinished || slices.ContainsFunc(v.open, followsFromSpec) {
		next.PreviousSpec = previousSpec(&set.Status, *next.ObservedSpec)
	}
}

func followsFromSpec(op *v1alpha1.Operation) bool {
	return slices.Contains([]string{v1alpha1.CauseEdit, v1alpha1.CauseRollout, v1alpha1.CauseCanary}, op.Spec.Cause)
}

// previousSpec returns what an undo goes back to, now that the set has this spec. It returns nil if there is nothing to take back.
func previousSpec(old *v1alpha1.LiStatefulSetStatus, spec v1alpha1.RecordedSpec) *v1alpha1.RecordedSpec {
	last := old.ObservedSpec
	before := old.PreviousSpec
	switch {
	case last == nil, equality.Semantic.DeepEqual(before, &spec):
		return nil
	case equality.Semantic.DeepEqual(last, &spec):
		return before
	}
	previous := *last
	previous.Revision = cmp.Or(old.CurrentRevision, last.Revision)
	isRollingOut := before != nil && before.Revision == previous.Revision && !haveSameTemplates(before, last)
	switch {
	case isRollingOut && haveSameTemplates(last, &spec):
		// Scaling during a rollout, as by an autoscaler, is no part of that rollout.
		previous = spec
		previous.Revision = before.Revision
		previous.Canaries = before.Canaries
	case isRollingOut:
		// The edit repairs a rollout, so the spec in between is no good either.
		previous = *before
	}
	previous.Replicas = cmp.Or(previous.Replicas, spec.Replicas) // an undo never stops the whole set
	if equality.Semantic.DeepEqual(previous, spec) {
		return nil
	}
	return &previous
}

func haveSameTemplates(a, b *v1alpha1.RecordedSpec) bool {
	return a.Revision == b.Revision && equality.Semantic.DeepEqual(a.Canaries, b.Canaries)
}
