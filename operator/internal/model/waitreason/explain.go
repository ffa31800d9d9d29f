// Package waitreason builds the texts that say why a pod's step waits. The Operation, the set, a Node and a refused eviction all show
// the same reason, each in its own format:
//
//	Operation   db-1: 1 of 3 voters would be up
//	set         db-1: quorum.majority: 1 of 3 voters would be up
//	Node        quorum.majority: shop/db-1: 1 of 3 voters would be up
//	eviction    Reason: quorum.majority: 1 of 3 voters would be up.
package waitreason

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/model/acmrequest"
)

// PVCDeletedAdvice says what to do about a deleted PVC that exists only as long as its Pod runs.
const PVCDeletedAdvice = "back up the data, then scale the pod in and out again, or retire its node"

// Codes that no ACM sees, so the protocol lacks them.
const (
	// CodeUnschedulable: the scheduler finds no node for the Pod. A healthy pod of a LiStatefulSet stays if its next Pod would not fit the node with its disk.
	CodeUnschedulable = "pod.unschedulable"
)

// stageInProgress says what an approved stage does to a pod.
var stageInProgress = map[v1alpha1.Stage]string{
	v1alpha1.StageAdd:     "its Pod is being created as approved",
	v1alpha1.StageDrain:   "its Pod is being taken out of service as approved",
	v1alpha1.StageUpdate:  "its Pod is being changed in place as approved",
	v1alpha1.StageRemove:  "its Pod is being removed as approved",
	v1alpha1.StageRelease: "its old volumes are being released as approved",
}

// ForOperation returns the message of an Operation that shows this instance. It omits the code, which has a column of its own.
// unavailable says why the Pod is not available; it is empty if the Pod is available.
func ForOperation(op *v1alpha1.Operation, s *v1alpha1.InstanceStatus, unavailable string) string {
	since := s.Since.UTC().Format("15:04:05 MST")
	switch s.State {
	case v1alpha1.Granted:
		return fmt.Sprintf("%s: %s is approved by decision %s, and has waited to start since %s", s.Pod, s.Stage, s.DecisionID, since)
	case v1alpha1.Acting:
		return fmt.Sprintf("%s: %s since %s", s.Pod, stageInProgress[s.Stage], since)
	case v1alpha1.Holding:
		return fmt.Sprintf("%s: stopped since %s; it comes back once the maintenance of node %s is over", s.Pod, since, op.Spec.Target.Node)
	case v1alpha1.Verifying:
		return fmt.Sprintf("%s: has waited since %s for its Pod to be available: %s", s.Pod, since, cmp.Or(unavailable, "about to be recorded as available"))
	}
	r := shownReason(s)
	return joinParts(s.Pod, cmp.Or(r.Message, r.Code))
}

// ForSet returns the line for a waiting or denied instance in the set's summary and conditions.
func ForSet(s *v1alpha1.InstanceStatus) string {
	r := shownReason(s)
	return joinParts(s.Pod, r.Code, r.Message)
}

// OperationForSet returns the line of ForSet for the instance that the Operation's own status shows.
func OperationForSet(op *v1alpha1.Operation) string {
	if op.Status.Message == "" {
		return joinParts(op.Name, notAsked.Code, notAsked.Message)
	}
	message, _, _ := strings.Cut(op.Status.Message, rootCauseLabel) // the set has it in status.cause
	pod, text, ok := strings.Cut(message, ": ")
	if !ok || strings.HasPrefix(text, op.Status.Reason) {
		return message
	}
	return joinParts(pod, op.Status.Reason, text)
}

// ForNode returns the reason in a Node's answer. It has no details of a step in flight, because the answer is not rewritten when
// only its text changes.
func ForNode(op *v1alpha1.Operation, s *v1alpha1.InstanceStatus) string {
	pod := op.Namespace + "/" + s.Pod
	r := shownReason(s)
	switch {
	case s.State == v1alpha1.Verifying:
		return joinParts(acmrequest.CodeMaintenanceUnderway, pod, fmt.Sprintf("Operation %s waits until a new Pod is available", op.Name))
	case s.State.InFlight():
		return joinParts(acmrequest.CodeMaintenanceUnderway, pod, fmt.Sprintf("%s of Operation %s is approved and in progress", s.Stage, op.Name))
	}
	return joinParts(r.Code, pod, r.Message)
}

// ForEviction returns the message with which an eviction is refused. op and s are nil while the pod has no Operation.
func ForEviction(pod *v1alpha1.StatefulPod, op *v1alpha1.Operation, s *v1alpha1.InstanceStatus) string {
	head := fmt.Sprintf("eviction of pod %s is waiting for policy approval and can be retried. ", pod.Name)
	details := fmt.Sprintf("Details: kubectl assent why %s -n %s", pod.Name, pod.Namespace)
	if op == nil {
		return head + "The operator is creating an Operation for it. " + details
	}
	reason := ""
	if len(s.Reasons) > 0 {
		r := shownReason(s)
		reason = "Reason: " + strings.TrimSuffix(joinParts(r.Code, r.Message), ".") + ". "
	}
	state := fmt.Sprintf("%s in Operation %s", s.State, op.Name)
	if s.Since != nil {
		state += " since " + s.Since.UTC().Format(time.RFC3339)
	}
	return head + reason + state + ". " + details
}

var notAsked = v1alpha1.Reason{Code: acmrequest.CodeNotAsked, Message: "the ACM has not been asked yet"}

// shownReason returns the one reason that is shown for an instance.
func shownReason(s *v1alpha1.InstanceStatus) v1alpha1.Reason {
	if len(s.Reasons) == 0 {
		return notAsked
	}
	return s.Reasons[0]
}

// joinParts joins the parts with ": ". It omits an empty last part, because a policy may give a code without a message.
func joinParts(parts ...string) string { return strings.TrimSuffix(strings.Join(parts, ": "), ": ") }
