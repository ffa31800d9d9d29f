package operation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// reasonPolicyRefused is the reason of the condition PolicyAccepted.
const reasonPolicyRefused = "Refused"

// planPolicyCondition plans the condition PolicyAccepted. The condition exists only while the ACM rejects the policy, so that a set with
// a valid policy costs no write. A condition from an earlier leadership term stays until this term gets an answer.
func (snap *snapshot) planPolicyCondition(p *Plan) {
	policyStatus := snap.in.PolicyStatus
	if policyStatus == nil {
		return
	}
	for _, name := range snap.setNames {
		set := snap.sets[name]
		if set.Spec.Policy != policyStatus.Policy {
			continue
		}
		stored := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionPolicyAccepted)
		message := ""
		if policyStatus.Problem != "" {
			message = fmt.Sprintf("the ACM refuses the newest policy %s and goes on with the last good one, if it has one: %s", policyStatus.Policy, policyStatus.Problem)
		}
		stillAccepted := stored == nil && message == ""
		sameProblem := stored != nil && stored.Message == message
		if stillAccepted || sameProblem {
			continue
		}
		next := set.DeepCopy()
		if message == "" {
			meta.RemoveStatusCondition(&next.Status.Conditions, v1alpha1.ConditionPolicyAccepted)
		} else {
			meta.SetStatusCondition(&next.Status.Conditions, metav1.Condition{
				Type: v1alpha1.ConditionPolicyAccepted, Status: metav1.ConditionFalse, Reason: reasonPolicyRefused, Message: message,
				ObservedGeneration: set.Generation, LastTransitionTime: metav1.NewTime(snap.in.Now.Truncate(time.Second)),
			})
			slices.SortFunc(next.Status.Conditions, func(a, b metav1.Condition) int { return strings.Compare(a.Type, b.Type) })
		}
		p.Sets = append(p.Sets, SetWrite{Set: next, Problem: message})
	}
}
