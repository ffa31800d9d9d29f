package policy

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// maxUnseenWarnings keeps a response below the 4 KiB after which the API server cuts warnings.
const maxUnseenWarnings = 4

// UnseenWarnings returns a warning for each of the first applications of a Policy whose members the ACM does not see.
// The sets are all of the Policy's namespace.
func UnseenWarnings(policy string, sets []v1alpha1.LiStatefulSet) []string {
	var warnings []string
	for i := range sets {
		set := &sets[i]
		visible := meta.FindStatusCondition(set.Status.Conditions, v1alpha1.ConditionMembersVisible)
		if set.Spec.Policy != policy || visible == nil || visible.Status == metav1.ConditionTrue {
			continue
		}
		oneLine := strings.Join(strings.Fields(visible.Message), " ") // the API server drops a warning with a line break
		warnings = append(warnings, fmt.Sprintf(
			"under mode Enforce, drains of %s may wait until the ACM sees its members: %.600s", set.ApplicationName(), oneLine))
	}
	slices.Sort(warnings)
	warnings = slices.Compact(warnings)
	return warnings[:min(len(warnings), maxUnseenWarnings)]
}
