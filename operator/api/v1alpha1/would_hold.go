package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// WouldHold sums up the steps that went on only because their Policy has mode Observe.
type WouldHold struct {
	// Deferred counts the steps that would have waited.
	Deferred int64 `json:"deferred"`
	// Denied counts the steps that would have been denied.
	Denied int64 `json:"denied"`
	// Last are the ten newest of those steps, newest first.
	// +listType=atomic
	// +optional
	Last []ObservedStep `json:"last,omitempty"`
}

// ObservedStep is one step that mode Enforce would have held.
type ObservedStep struct {
	// Time of the step.
	Time metav1.Time `json:"time"`
	// Pod of the step.
	Pod string `json:"pod"`
	// PodUID tells a repeated try from a new step.
	// +optional
	PodUID string `json:"podUID,omitempty"`
	// Type of the step.
	Type OperationType `json:"type"`
	// Verdict is defer or deny.
	Verdict string `json:"verdict"`
	// Reason is the first reason of the verdict.
	Reason Reason `json:"reason"`
}
