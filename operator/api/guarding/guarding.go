// Package guarding says how a set is guarded right now. The operator, the kubectl plugin and the ACM's console all ask Of, so that
// they tell the same story, and that story is what the API server does.
//
// It serves this project and is no public API: its names may change in any release.
package guarding

import (
	"cmp"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Mode is whether a policy decides about a set's steps.
type Mode string

// The modes.
const (
	// Enforced means that steps wait for the policy.
	Enforced Mode = "Enforced"
	// Observed means that the Policy has mode Observe, and only records what it would hold.
	Observed Mode = "Observed"
	// Suspended means that Assent is suspended or uninstalled.
	Suspended Mode = "Suspended"
	// NotGuarded means that the workload has no stand-in, or that the operator does not serve its namespace.
	NotGuarded Mode = "NotGuarded"
)

// Eviction is what becomes of an eviction before any PDB is asked.
type Eviction string

// The answers to an eviction.
const (
	// Passes means that the eviction goes on as in plain Kubernetes.
	Passes Eviction = "Passes"
	// NeedsApproval means that the operator takes the eviction over, and asks the ACM.
	NeedsApproval Eviction = "NeedsApproval"
	// Refused means that the API server refuses the eviction, because the operator does not answer.
	Refused Eviction = "Refused"
)

// Circumstances are what a set does not show, or shows only while the operator runs. The zero value trusts the set.
type Circumstances struct {
	// Policy is the one that the set names. It is nil for a bundle of the cluster, and if it was not read.
	Policy *v1alpha1.Policy
	// Suspended is the API server's answer, or nil if it was not asked.
	Suspended *bool
	// OperatorDown is true if no replica of the operator answers.
	OperatorDown bool
	// RefusesUnanswered is the API server's answer to whether it refuses the set's evictions without the operator, or nil if it was
	// not asked. Only the API server knows a label that has changed since the operator stopped.
	RefusesUnanswered *bool
	// NotServed is true if the installation does not serve the set's namespace. A stand-in there is left over.
	NotServed bool
	// UnansweredDefault is the installation's default of eviction.unanswered, or empty if it is not known.
	UnansweredDefault v1alpha1.UnansweredMode
}

// State is how a set is guarded.
type State struct {
	Mode Mode
	// Unheld is true if Kubernetes alone updates, scales in and evicts the pods. It is false for a LiStatefulSet in mode Observe, and
	// under a platform's floor: their steps still go through the operator and its cap.
	Unheld bool
	// Steps are the kinds of step that the policy is about, in any mode. Nil stands for all.
	Steps v1alpha1.Holds
	// Eviction is what would become of an eviction now.
	Eviction Eviction
	// OperatorDown is as in Circumstances.
	OperatorDown bool
	// Bundle is the policy's name, or that of the bundle which it extends.
	Bundle string
	// Options are those in force, whether an annotation or a Policy has set them.
	Options v1alpha1.GuardOptions
}

// Holds reports whether a step of this kind waits for Assent.
func (s State) Holds(step v1alpha1.Held) bool { return !s.Unheld && s.Steps.Has(step) }

// Of returns how a LiStatefulSet, or the workload of a stand-in, is guarded. The set is nil for a workload without a stand-in.
func Of(set *v1alpha1.LiStatefulSet, c Circumstances) State {
	s := State{OperatorDown: c.OperatorDown}
	s.Mode, s.Unheld = modeOf(set, c)
	if set != nil {
		s.Bundle = set.Spec.Policy
		s.Options = optionsOf(&set.Spec)
	}
	if set.StandsIn() {
		s.Steps = set.Spec.Guards.Held()
	}
	if c.Policy != nil && c.Policy.Spec.Extends != "" {
		s.Bundle = c.Policy.Spec.Extends
	}
	s.Eviction = s.eviction(c)
	return s
}

// modeOf goes by the stand-in before the Policy, as the admission policies do: a new mode has no effect until the operator has seen it.
func modeOf(set *v1alpha1.LiStatefulSet, c Circumstances) (mode Mode, unheld bool) {
	switch {
	case set == nil, c.NotServed:
		return NotGuarded, true
	case set.StandsIn() && answerOr(c.Suspended, set.Spec.Guards.SuspendedSince != nil):
		return Suspended, true
	case set.StandsIn() && set.Spec.Guards.Hold == v1alpha1.HoldNone:
		return Observed, true
	case c.Policy != nil && c.Policy.Spec.Mode == v1alpha1.PolicyObserve:
		return Observed, false
	}
	return Enforced, false
}

func (s State) eviction(c Circumstances) Eviction {
	holdsDrains := s.Holds(v1alpha1.HeldDrains)
	options := cmp.Or(s.Options.Eviction, &v1alpha1.Eviction{})
	leavesItToPDB := cmp.Or(options.Unanswered, c.UnansweredDefault) == v1alpha1.UnansweredPDB
	switch {
	case c.OperatorDown && answerOr(c.RefusesUnanswered, holdsDrains && !leavesItToPDB):
		return Refused
	case !c.OperatorDown && holdsDrains:
		return NeedsApproval
	}
	return Passes
}

func optionsOf(spec *v1alpha1.LiStatefulSetSpec) v1alpha1.GuardOptions {
	return v1alpha1.GuardOptions{
		MaxUnavailable:            spec.MaxUnavailable,
		ApplicationMaxUnavailable: spec.ApplicationMaxUnavailable,
		AtOnce:                    spec.AtOnce,
		ProgressDeadlineSeconds:   spec.ProgressDeadlineSeconds,
		Paused:                    spec.Paused,
		Disruption:                spec.Disruption,
		Eviction:                  spec.Eviction,
	}
}

// answerOr returns the API server's answer, or what the set shows if there is none.
func answerOr(answer *bool, shown bool) bool {
	if answer == nil {
		return shown
	}
	return *answer
}
