package policy

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// maxDataAtRisk is the CRD's limit.
const maxDataAtRisk = 256

// nextUnseenState returns the set's next status.unseenSince and status.dataAtRisk, for the ACM's --drain-unseen-after.
// since is the time from which the ACM has seen no member, or nil if that wait is not running.
// Both are in the status so that they outlast the operator and the ACM. The transition time of MembersVisible would not do:
// one silent member makes that condition False too.
func (mc MemberCheck) nextUnseenState(before *v1alpha1.LiStatefulSetStatus) (since *metav1.Time, dataAtRisk []string) {
	if !mc.Asks { // the policy uses only the state of the pods
		return nil, nil
	}
	dataAtRisk = mc.dataAtRisk(before.DataAtRisk)
	switch {
	case len(dataAtRisk) >= maxDataAtRisk: // the wait must not run, since a pod that the full list leaves out would count as safe
		return nil, dataAtRisk[:maxDataAtRisk]
	case !mc.NoneSeen:
		return nil, dataAtRisk
	case before.UnseenSince != nil:
		return before.UnseenSince, dataAtRisk
	case mc.problemIsUnconfirmed() || len(mc.Members) == 0:
		return nil, dataAtRisk
	}
	// The API server keeps whole seconds. Rounding down would shorten the wait.
	return &metav1.Time{Time: mc.Now.Truncate(time.Second).Add(time.Second)}, dataAtRisk
}

// dataAtRisk returns the pods whose data is at risk. A pod stays listed until its member is visible and reports no risk.
func (mc MemberCheck) dataAtRisk(before []string) []string {
	pods := slices.Clone(mc.DataAtRisk)
	for _, pod := range before {
		visible := slices.ContainsFunc(mc.Members, func(m v1alpha1.PolicyMember) bool { return m.Pod == pod && m.Visible })
		if !visible {
			pods = append(pods, pod)
		}
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}
