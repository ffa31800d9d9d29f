package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/upgrading"
	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/nodestate"
)

// markPrefix begins the ID of each mark that an upgrade sets.
const markPrefix = "maintain-"

// Record is a Node's annotation assent.dev/maintain. It is written and removed together with the cordon and the mark.
// A node that is still to be taken has an upgrading.Notice there, which reads as a Record with the stage Pending.
type Record struct {
	Stage Stage `json:"stage"`
	// ID is the mark's ID.
	ID string `json:"id,omitempty"`
	// Cordoned means that somebody had cordoned the node before, so it stays cordoned.
	Cordoned bool `json:"cordoned,omitempty"`
	// BootID is the node's boot ID before the command.
	BootID string `json:"bootID,omitempty"`
}

// RecordOf reads a Node's record. The Stage is empty if the Node has none.
func RecordOf(n *corev1.Node) (Record, error) {
	text, has := n.Annotations[v1alpha1.AnnotationMaintain]
	if !has {
		return Record{}, nil
	}
	var r Record
	err := json.Unmarshal([]byte(text), &r)
	known := r.Stage.Taken() || r.Stage == listed || r.Stage == Pending
	if err != nil || !known {
		return Record{}, fmt.Errorf("node %s: the annotation %s cannot be read; remove it, and check by hand whether the node is upgraded", n.Name, v1alpha1.AnnotationMaintain)
	}
	return r, nil
}

// HasTakenRecord reports whether an upgrade has closed the node.
func HasTakenRecord(n *corev1.Node) bool {
	return metav1.HasAnnotation(n.ObjectMeta, v1alpha1.AnnotationMaintain) && !upgrading.DrainPending(n)
}

// closedNode returns a copy of the node that is cordoned and marked, and has the member's record.
func closedNode(n *corev1.Node, before Record, m *Member, mode string) *corev1.Node {
	next := WithoutNotice(n)
	r := Record{Stage: m.Stage, ID: m.MarkID, BootID: m.BootID, Cordoned: before.Cordoned && n.Spec.Unschedulable}
	if !before.Stage.Taken() {
		r.Cordoned = n.Spec.Unschedulable // the upgrade closes the node only now, so a cordon is somebody else's
		// A deadline that is left of an earlier maintenance would open every team's window.
		delete(next.Annotations, v1alpha1.AnnotationMaintenanceDeadline)
	}
	text, _ := json.Marshal(r) //nolint:errcheck // strings and a bool always encode
	next.Spec.Unschedulable = true
	next.Spec.Taints = slices.DeleteFunc(next.Spec.Taints, isOldTaint)
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationMaintenance, mode)
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationMaintenanceID, m.MarkID)
	metav1.SetMetaDataAnnotation(&next.ObjectMeta, v1alpha1.AnnotationMaintain, string(text))
	return next
}

// openedNode returns a copy of the node without record and mark. It removes only a cordon that the upgrade has set.
func openedNode(n *corev1.Node, r Record) *corev1.Node {
	next := WithoutNotice(n)
	next.Spec.Taints = slices.DeleteFunc(next.Spec.Taints, isOldTaint)
	delete(next.Annotations, v1alpha1.AnnotationMaintain)
	if r.Stage.Taken() {
		next.Spec.Unschedulable = n.Spec.Unschedulable && r.Cordoned
		delete(next.Annotations, v1alpha1.AnnotationMaintenance)
		delete(next.Annotations, v1alpha1.AnnotationMaintenanceID)
		delete(next.Annotations, v1alpha1.AnnotationMaintenanceDeadline)
	}
	return next
}

// AbandonedNode returns a copy of the node with nothing of the upgrade on it.
// A node whose command has begun stays cordoned, since nobody knows its state.
func AbandonedNode(n *corev1.Node, r Record, commandBegan bool) *corev1.Node {
	r.Cordoned = r.Cordoned || commandBegan
	next := openedNode(n, r)
	if ownAnswer(next) != nil {
		delete(next.Annotations, v1alpha1.AnnotationMaintenanceStatus)
	}
	return next
}

// ownAnswer returns the operator's answer to a mark that an upgrade has set and removed again; nil if there is none.
func ownAnswer(n *corev1.Node) *nodestate.Answer {
	a := nodestate.AnswerOf(n)
	if a == nil || !strings.HasPrefix(a.RequestID, markPrefix) || nodestate.MarkOf(n) != nil {
		return nil
	}
	return a
}
