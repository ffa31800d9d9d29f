package maintenance

import (
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// State is where a Node's maintenance stands.
type State string

// States of an answer.
const (
	// Waiting: pods of ours are still here, or not yet back.
	Waiting State = "Waiting"
	// Clear: none of ours runs on the node or will start there until the mark goes; of a permanent mark: nor has anything left there.
	Clear State = "Clear"
	// Denied: only a person can help.
	Denied State = "Denied"
	// Returned: the mark is gone, and all pods that were taken are back.
	Returned State = "Returned"
)

// Answer is what a Node's annotation assent.dev/maintenance-status says, as JSON, to whoever marked it.
type Answer struct {
	// RequestID as the requester named it.
	RequestID string `json:"requestID,omitempty"`
	State     State  `json:"state"`
	// Pods that are still here; once the mark is gone, that are not back yet.
	Pods int `json:"pods"`
	// Reason is a code and a text, "quorum.majority: etcd-1: 1 of 3 voters would be up, 2 needed"; empty when there is nothing to
	// say.
	Reason string `json:"reason,omitempty"`
	// ByPolicy: a rule gave the reason, so its code is none of the system's.
	ByPolicy bool `json:"byPolicy,omitempty"`
	// Since is when the answer last changed in more than its text.
	Since metav1.Time `json:"since"`
}

// Code is the reason's.
func (a *Answer) Code() string {
	code, _, _ := strings.Cut(a.Reason, ": ")
	return code
}

// SameAs compares what is worth a write: neither the text nor the time.
func (a *Answer) SameAs(o *Answer) bool {
	return o != nil && a.RequestID == o.RequestID && a.State == o.State && a.Pods == o.Pods && a.Code() == o.Code()
}

// AnswerOf reads the answer that a Node carries; nil when there is none, or none that can be read.
func AnswerOf(n *corev1.Node) *Answer {
	a := &Answer{}
	text, ok := n.Annotations[v1alpha1.AnnotationMaintenanceStatus]
	if !ok || json.Unmarshal([]byte(text), a) != nil {
		return nil
	}
	return a
}
