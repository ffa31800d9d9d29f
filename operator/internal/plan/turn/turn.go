package turn

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// State is how far a node is.
type State string

// States of a turn.
const (
	// Waiting: it has no ticket. No pod leaves.
	Waiting State = "Waiting"
	// Asking: the policies are asked, and their approvals are kept until all applications have one.
	Asking State = "Asking"
	// Leaving: pods leave as they are approved.
	Leaving State = "Leaving"
)

// Turn is what a Node's annotation assent.dev/turn says, as JSON.
type Turn struct {
	State State `json:"state"`
	// Since is when that state began, and Began when the node was first seen being emptied.
	Since metav1.Time `json:"since"`
	Began metav1.Time `json:"began"`
	// Ticket orders the nodes that do not wait. It is a time in microseconds, so it grows whatever a cache shows.
	Ticket int64 `json:"ticket,omitempty"`
	// Agreed: all applications had their approval when the pods began to leave.
	Agreed bool `json:"agreed,omitempty"`
	// Behind names a node that a waiting one has to wait for.
	Behind string `json:"behind,omitempty"`
	// Holders are the first few pods that have held the node for a while, at most one of each application.
	Holders []Holder `json:"holders,omitempty"`
	// Deadline is when the Drainer stops waiting. Forces: the node goes then anyway.
	Deadline *metav1.Time `json:"deadline,omitempty"`
	Forces   bool         `json:"forces,omitempty"`
	Drainer  string       `json:"drainer,omitempty"`
}

// Holder is a pod that may not leave yet.
type Holder struct {
	Namespace string `json:"namespace"`
	Set       string `json:"set"`
	Pod       string `json:"pod"`
	Code      string `json:"code"`
	// Final: only a person can end it.
	Final bool `json:"final,omitempty"`
}

// Of reads a Node's turn; nil when it has none, or none that can be read.
func Of(n *corev1.Node) *Turn {
	t := &Turn{}
	text, ok := n.Annotations[v1alpha1.AnnotationTurn]
	if !ok || json.Unmarshal([]byte(text), t) != nil || t.State != Waiting && t.State != Asking && t.State != Leaving {
		return nil
	}
	return t
}

// HasTicket is false for nil.
func (t *Turn) HasTicket() bool { return t != nil && t.State != Waiting }

// GoesAt is when the node goes anyway; zero for never.
func (t *Turn) GoesAt() time.Time {
	if t == nil || !t.Forces || t.Deadline == nil {
		return time.Time{}
	}
	return t.Deadline.Time
}

// IsNear says whether a node that goes at that time is about to. The zero time is never.
func IsNear(goesAt, now time.Time) bool {
	return !goesAt.IsZero() && !now.Before(goesAt.Add(-acmrequest.NearDeadline))
}

// WaitsFor says who holds the node; empty when nobody does.
func (t *Turn) WaitsFor() string {
	if t == nil {
		return ""
	}
	var names []string
	for _, h := range t.Holders {
		names = append(names, fmt.Sprintf("%s/%s (%s)", h.Namespace, h.Pod, h.Code))
	}
	if len(names) == 0 && t.Behind != "" {
		return "node " + t.Behind
	}
	return strings.Join(names, ", ")
}

// compareTickets is the one order of all applications.
func compareTickets(a string, ofA *Turn, b string, ofB *Turn) int {
	return cmp.Or(cmp.Compare(ofA.Ticket, ofB.Ticket), strings.Compare(a, b))
}
