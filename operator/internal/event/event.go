package event

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Recorder takes events. The manager's GetEventRecorder returns one.
type Recorder interface {
	events.EventRecorder
}

// Reasons of events. Each has a function of the same name, or an entry in plain.
const (
	ReasonTemplateInvalid          = "TemplateInvalid"
	ReasonSpecInvalid              = "SpecInvalid"
	ReasonApplicationConflict      = "ApplicationConflict"
	ReasonPolicyRefused            = "PolicyRefused"
	ReasonMembersNotVisible        = "MembersNotVisible"
	ReasonServiceTaken             = "ServiceTaken"
	ReasonGuarded                  = "Guarded"
	ReasonNotGuarded               = "NotGuarded"
	ReasonGuardIncomplete          = "GuardIncomplete"
	ReasonGuardEnded               = "GuardEnded"
	ReasonObserving                = "Observing"
	ReasonWouldHold                = "WouldHold"
	ReasonNameTaken                = "NameTaken"
	ReasonRevisionCreated          = "RevisionCreated"
	ReasonRevisionRemoved          = "RevisionRemoved"
	ReasonStaged                   = "Staged"
	ReasonOperationCreated         = "OperationCreated"
	ReasonOperationRemoved         = "OperationRemoved"
	ReasonDecision                 = "Decision"
	ReasonGranted                  = "Granted"
	ReasonGrantReturned            = "GrantReturned"
	ReasonAdjusted                 = "Adjusted"
	ReasonForced                   = "Forced"
	ReasonActed                    = "Acted"
	ReasonActionSucceeded          = "ActionSucceeded"
	ReasonActionFailed             = "ActionFailed"
	ReasonUndoAbandoned            = "UndoAbandoned"
	ReasonEnded                    = "Ended"
	ReasonPodRestored              = "PodRestored"
	ReasonPodForced                = "PodForced"
	ReasonNotDone                  = "NotDone"
	ReasonPodLost                  = "PodLost"
	ReasonPodWaits                 = "PodWaits"
	ReasonProgressDeadlineExceeded = "ProgressDeadlineExceeded"
	ReasonRevisionNotFound         = "RevisionNotFound"
	ReasonOverrideBegun            = "OverrideBegun"
	ReasonOverrideEnded            = "OverrideEnded"
	ReasonOverrideUnreadable       = "OverrideUnreadable"
	ReasonMaintenanceWaiting       = "MaintenanceWaiting"
	ReasonMaintenanceClear         = "MaintenanceClear"
	ReasonMaintenanceDenied        = "MaintenanceDenied"
	ReasonMaintenanceReturned      = "MaintenanceReturned"
)

// maxNote is what the events API accepts, in bytes.
const maxNote = 1024

// plain holds the type and the action of each event whose note the caller words.
var plain = map[string]struct{ kind, action string }{
	ReasonTemplateInvalid:          {corev1.EventTypeWarning, "Stage"},
	ReasonSpecInvalid:              {corev1.EventTypeWarning, "Stage"},
	ReasonRevisionNotFound:         {corev1.EventTypeWarning, "Stage"},
	ReasonOverrideBegun:            {corev1.EventTypeWarning, "Override"},
	ReasonOverrideEnded:            {corev1.EventTypeNormal, "Override"},
	ReasonOverrideUnreadable:       {corev1.EventTypeWarning, "Override"},
	ReasonApplicationConflict:      {corev1.EventTypeWarning, "Stage"},
	ReasonPolicyRefused:            {corev1.EventTypeWarning, "Ask"},
	ReasonMembersNotVisible:        {corev1.EventTypeWarning, "Ask"},
	ReasonServiceTaken:             {corev1.EventTypeWarning, "ApplyService"},
	ReasonGuarded:                  {corev1.EventTypeNormal, "Guard"},
	ReasonNotGuarded:               {corev1.EventTypeWarning, "Guard"},
	ReasonGuardIncomplete:          {corev1.EventTypeWarning, "Guard"},
	ReasonGuardEnded:               {corev1.EventTypeWarning, "Guard"},
	ReasonObserving:                {corev1.EventTypeNormal, "Guard"},
	ReasonWouldHold:                {corev1.EventTypeWarning, "Ask"},
	ReasonPodRestored:              {corev1.EventTypeNormal, "Restore"},
	ReasonAdjusted:                 {corev1.EventTypeNormal, "Adjust"},
	ReasonActionSucceeded:          {corev1.EventTypeNormal, "Call"},
	ReasonActionFailed:             {corev1.EventTypeWarning, "Call"},
	ReasonUndoAbandoned:            {corev1.EventTypeWarning, "Call"},
	ReasonPodLost:                  {corev1.EventTypeWarning, "Observe"},
	ReasonPodWaits:                 {corev1.EventTypeWarning, "CreatePod"},
	ReasonProgressDeadlineExceeded: {corev1.EventTypeWarning, "Observe"},
	ReasonMaintenanceWaiting:       {corev1.EventTypeNormal, "Answer"},
	ReasonMaintenanceClear:         {corev1.EventTypeNormal, "Answer"},
	ReasonMaintenanceDenied:        {corev1.EventTypeWarning, "Answer"},
	ReasonMaintenanceReturned:      {corev1.EventTypeNormal, "Answer"},
}

// Emit records an event of a reason that has no function of its own.
func Emit(r Recorder, regarding client.Object, reason, note string) {
	emit(r, regarding, nil, plain[reason].kind, reason, plain[reason].action, note)
}

// NameTaken tells that an object of a predecessor still has a name that is needed; it is waited for.
func NameTaken(r Recorder, owner client.Object, problem string) {
	warn(r, owner, nil, ReasonNameTaken, "Create", problem+"; waits until the one that has the name is gone")
}

// RevisionCreated tells of a template seen for the first time.
func RevisionCreated(r Recorder, set *v1alpha1.LiStatefulSet, rev *v1alpha1.Revision) {
	tell(r, set, rev, ReasonRevisionCreated, "CreateRevision", "created Revision "+rev.Name)
}

// RevisionRemoved tells that the history limit removed an unused Revision.
func RevisionRemoved(r Recorder, set *v1alpha1.LiStatefulSet, rev *v1alpha1.Revision) {
	tell(r, set, rev, ReasonRevisionRemoved, "RemoveRevision", "removed unused Revision "+rev.Name+" beyond the history limit")
}

// Staged tells what is wanted from now on of a block of indices.
func Staged(r Recorder, set *v1alpha1.LiStatefulSet, index *v1alpha1.PodIndex, what string) {
	tell(r, set, index, ReasonStaged, "Stage", what)
}

// OperationCreated tells of a new Operation.
func OperationCreated(r Recorder, index *v1alpha1.PodIndex, op *v1alpha1.Operation) {
	tell(r, index, op, ReasonOperationCreated, "CreateOperation",
		fmt.Sprintf("created Operation %s: %s of %d pods, cause %s", op.Name, op.Spec.Type, len(op.Spec.Instances), op.Spec.Cause))
}

// OperationRemoved tells that a complete Operation was kept long enough, or that nobody owned one.
func OperationRemoved(r Recorder, index *v1alpha1.PodIndex, op *v1alpha1.Operation) {
	what := "removed complete Operation " + op.Name
	if len(op.OwnerReferences) == 0 {
		what = "removed Operation " + op.Name + ", which had no owner"
	}
	tell(r, index, op, ReasonOperationRemoved, "RemoveOperation", what)
}

// Decision tells a changed verdict or reason code about one pod: a warning for a denial.
func Decision(r Recorder, op *v1alpha1.Operation, pod, verdict, code, message string) {
	note := fmt.Sprintf("%s: %s: %s: %s", pod, verdict, code, message)
	if verdict == "deny" {
		warn(r, op, nil, ReasonDecision, "Ask", note)
		return
	}
	tell(r, op, nil, ReasonDecision, "Ask", note)
}

// Granted tells that an approval was recorded for a pod.
func Granted(r Recorder, op *v1alpha1.Operation, pod *v1alpha1.StatefulPod, stage v1alpha1.Stage, decision string) {
	tell(r, op, pod, ReasonGranted, "Grant", fmt.Sprintf("%s: %s granted by decision %s", pod.Name, stage, decision))
}

// GrantReturned tells that a grant was taken back because nobody can act on it anymore.
func GrantReturned(r Recorder, pod *v1alpha1.StatefulPod, decision, why string) {
	tell(r, pod, nil, ReasonGrantReturned, "ReturnGrant", fmt.Sprintf("decision %s was not acted on: %s", decision, why))
}

// Adopted tells that a set has taken over an object that nobody owned. Nothing is taken away by that either.
func Adopted(r Recorder, o client.Object) {
	tell(r, o, nil, ReasonAdjusted, "Adopt", "had no owner; its set has taken it over")
}

// Forced tells that an override lets a step go on without an approval.
func Forced(r Recorder, op *v1alpha1.Operation, pod, by, why string) {
	warn(r, op, nil, ReasonForced, "Force", fmt.Sprintf("%s: goes on without an approval by order of %s: %s", pod, by, why))
}

// Acted tells that the API server accepted the act that a decision allows.
func Acted(r Recorder, pod *v1alpha1.StatefulPod, verb, decision string) {
	tell(r, pod, nil, ReasonActed, "Act", fmt.Sprintf("%s under decision %s", verb, decision))
}

// Ended tells how one pod's part of an Operation ended.
func Ended(r Recorder, op *v1alpha1.Operation, pod string, state v1alpha1.InstanceState) {
	tell(r, op, nil, ReasonEnded, "Project", fmt.Sprintf("%s: %s", pod, state))
}

// PodRestored tells that a missing Pod was created again, for which nobody is asked.
func PodRestored(r Recorder, pod *v1alpha1.StatefulPod) {
	tell(r, pod, nil, ReasonPodRestored, "Restore", "created the missing Pod "+pod.Name)
}

// PodForced tells that a Pod was removed without its node, of which there is proof that it runs nothing anymore.
func PodForced(r Recorder, pod *v1alpha1.StatefulPod, node string) {
	warn(r, pod, nil, ReasonPodForced, "Force", fmt.Sprintf("removed the Pod %s without node %s, which is proven to be gone", pod.Name, node))
}

// NotDone tells why what a decision allows cannot be done as allowed; it is asked for in another way.
func NotDone(r Recorder, pod *v1alpha1.StatefulPod, decision, why string) {
	warn(r, pod, nil, ReasonNotDone, "Act", fmt.Sprintf("decision %s: %s", decision, why))
}

func tell(r Recorder, regarding, related client.Object, reason, action, note string) {
	emit(r, regarding, related, corev1.EventTypeNormal, reason, action, note)
}

func warn(r Recorder, regarding, related client.Object, reason, action, note string) {
	emit(r, regarding, related, corev1.EventTypeWarning, reason, action, note)
}

func emit(r Recorder, regarding, related client.Object, kind, reason, action, note string) {
	if len(note) > maxNote {
		note = strings.ToValidUTF8(note[:maxNote-3], "") + "..."
	}
	r.Eventf(regarding, related, kind, reason, action, "%s", note)
}
