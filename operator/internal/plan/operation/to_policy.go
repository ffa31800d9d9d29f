package operation

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// reasonPolicyRefused is of the condition PolicyAccepted.
const reasonPolicyRefused = "Refused"

// showPolicy plans the condition PolicyAccepted. It is there only while the policy is refused, so that a set whose
// policy is in order costs no write. What an earlier leadership term has heard stands until this one hears something.
func (snap *snapshot) showPolicy(p *Plan) {
	said := snap.in.PolicyStatus
	if said == nil {
		return
	}
	for _, name := range snap.names {
		set := snap.sets[name]
		if set.Spec.Policy != said.Policy {
			continue
		}
		had, message := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionPolicyAccepted), ""
		if said.Problem != "" {
			message = fmt.Sprintf("the ACM refuses the newest policy %s and goes on with the last good one, if it has one: %s", said.Policy, said.Problem)
		}
		if had == nil && message == "" || had != nil && had.Message == message {
			continue
		}
		next := set.DeepCopy()
		if message == "" {
			meta.RemoveStatusCondition(&next.Status.Conditions, v1alpha1.ConditionPolicyAccepted)
		} else {
			meta.SetStatusCondition(&next.Status.Conditions, metav1.Condition{
				Type: v1alpha1.ConditionPolicyAccepted, Status: metav1.ConditionFalse, Reason: reasonPolicyRefused, Message: message,
				ObservedGeneration: set.Generation, LastTransitionTime: metav1.NewTime(snap.in.Now.Truncate(1e9)),
			})
			slices.SortFunc(next.Status.Conditions, func(a, b metav1.Condition) int { return strings.Compare(a.Type, b.Type) })
		}
		p.Sets = append(p.Sets, SetWrite{Set: next, Problem: message})
	}
}
