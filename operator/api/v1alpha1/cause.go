package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// RootCause is what blocks a set. Reasons that only follow from it are left out.
type RootCause struct {
	// Code is a reason code such as node.unreachable, or the reason of one of the set's conditions.
	Code string `json:"code"`
	// ByPolicy is true when a rule gave the code.
	// +optional
	ByPolicy bool `json:"byPolicy,omitempty"`
	// Subject is the object that has the problem: pod/db-1, node/n1 or set/db.
	Subject string `json:"subject"`
	// Set is the set that the cause affects first. It may be another set of the application.
	Set string `json:"set"`
	// Message says what is wrong.
	// +optional
	Message string `json:"message,omitempty"`
	// Stuck is true when the wait is not expected to end by itself.
	// +optional
	Stuck bool `json:"stuck,omitempty"`
	// Since is when the cause was first seen.
	// +optional
	Since *metav1.Time `json:"since,omitempty"`
	// EndsWhen completes the sentence "The wait ends when".
	// +optional
	EndsWhen string `json:"endsWhen,omitempty"`
	// WaysOut are commands that end the wait. Repairs come first, then ways with a risk, and calling the change off comes last.
	// +kubebuilder:validation:MaxItems=8
	// +listType=atomic
	// +optional
	WaysOut []WayOut `json:"waysOut,omitempty"`
}

// WayOut is a command that ends a wait.
type WayOut struct {
	// Does says what the command does.
	Does string `json:"does"`
	// Command is one line for a POSIX shell.
	Command string `json:"command"`
	// Risk says what the command may cost. It is absent when the command is safe.
	// +optional
	Risk string `json:"risk,omitempty"`
}
