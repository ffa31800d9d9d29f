package actionrecord

import (
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Key identifies a record within its Policy. It has no Operation, so a pod's steps take turns: the next waits for the undo of the last.
type Key struct{ Pod, Action, Subject string }

// KeyOf returns the record's key.
func KeyOf(r *v1alpha1.ActionRecord) Key { return Key{r.Pod, r.Need.Action, r.Need.Subject} }

// IsCurrent reports whether the record is for one of its step's present needs, and not for an earlier time that the step had that need.
func IsCurrent(r *v1alpha1.ActionRecord, needsSince map[string]metav1.Time) bool {
	since, has := needsSince[r.Need.Action]
	return has && r.UndoingSince == nil && since.Equal(&r.Since)
}

// HasNeeds reports whether a step of the Operation has a need, so that it may get a record.
func HasNeeds(op *v1alpha1.Operation) bool {
	return slices.ContainsFunc(op.Status.Instances, func(s v1alpha1.InstanceStatus) bool { return len(s.Needs) > 0 })
}

// CalledAt returns since when the action's calls succeed for all its subjects, or zero while one does not, or if the action has no record.
func CalledAt(records []*v1alpha1.ActionRecord, action string) (at time.Time) {
	for _, r := range records {
		switch {
		case r.Need.Action != action:
			// The record is for another action.
		case r.CalledAt == nil:
			return time.Time{}
		case r.CalledAt.After(at):
			at = r.CalledAt.Time
		}
	}
	return at
}

// Describe returns a sentence on how the record's last try ended.
func Describe(r *v1alpha1.ActionRecord) string {
	kind := "call"
	outcome := "succeeded"
	if r.UndoingSince != nil {
		kind = "undo"
	}
	if r.Failure != "" {
		outcome = "fails: " + r.Failure
	} else if r.Answer != "" {
		outcome += ": " + r.Answer
	}
	return fmt.Sprintf("the %s of %s for %s %s", kind, r.Need.Action, r.Pod, outcome)
}
