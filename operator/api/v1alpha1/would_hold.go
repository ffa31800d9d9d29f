package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// WouldHold summarizes the steps of a Policy in mode Observe, and which of them mode Enforce would have held.
type WouldHold struct {
	// Deferred counts the steps that would have waited.
	Deferred int64 `json:"deferred"`
	// Denied counts the steps that would have been denied.
	Denied int64 `json:"denied"`
	// Last are the ten newest of those steps, newest first.
	// +listType=atomic
	// +optional
	Last []ObservedStep `json:"last,omitempty"`
	// Steps counts each step once, by its outcome. It includes those that the policy would have approved.
	// +optional
	Steps StepCounts `json:"steps,omitzero"`
	// Example is the newest step with the outcome Held.
	// +optional
	Example *ObservedStep `json:"example,omitempty"`
	// Counted has the last step of at most 128 pods, so that a repeated try is not counted again.
	// +listType=atomic
	// +optional
	Counted []CountedStep `json:"counted,omitempty"`
}

// StepOutcome is what mode Enforce would have done about a step, and why.
type StepOutcome string

// Outcomes of a step. StepCounts explains them.
const (
	StepApproved  StepOutcome = "Approved"
	StepHeld      StepOutcome = "Held"
	StepNoFacts   StepOutcome = "NoFacts"
	StepHeldByPDB StepOutcome = "HeldByPDB"
	StepNotJudged StepOutcome = "NotJudged"
)

// StepCounts has the number of steps for each outcome.
type StepCounts struct {
	// Approved steps would have gone on.
	// +optional
	Approved int64 `json:"approved"`
	// Held steps would have been held, on facts that the ACM had.
	// +optional
	Held int64 `json:"held"`
	// NoFacts steps would have been held while a fact was missing.
	// +optional
	NoFacts int64 `json:"noFacts"`
	// HeldByPDB steps would have been held, but a PDB refused the eviction too.
	// +optional
	HeldByPDB int64 `json:"heldByPDB"`
	// NotJudged steps got no verdict, because the ACM was down or late, or the rules failed.
	// +optional
	NotJudged int64 `json:"notJudged"`
}

// Total returns the number of all steps.
func (c StepCounts) Total() int64 {
	return c.Approved + c.Held + c.NoFacts + c.HeldByPDB + c.NotJudged
}

// CountedStep is the last step of a pod.
type CountedStep struct {
	// Pod of the step.
	Pod string `json:"pod"`
	// ID is the same for all tries and stages of the step.
	ID string `json:"id"`
	// Outcome under which the step is counted: Approved, Held, NoFacts, HeldByPDB or NotJudged.
	Outcome StepOutcome `json:"outcome"`
}

// ObservedStep is one step that mode Enforce would have held.
type ObservedStep struct {
	// Time of the step.
	Time metav1.Time `json:"time"`
	// Pod of the step.
	Pod string `json:"pod"`
	// PodUID distinguishes a repeated try from a new step.
	// +optional
	PodUID string `json:"podUID,omitempty"`
	// Type of the step.
	Type OperationType `json:"type"`
	// Verdict is defer or deny.
	Verdict string `json:"verdict"`
	// Reason is the first reason of the verdict.
	Reason Reason `json:"reason"`
}
