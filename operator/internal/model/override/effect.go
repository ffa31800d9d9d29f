package override

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// CheckForcedOperation returns an error if the override forces an Operation that does not exist. The error lists the open
// Operations.
func CheckForcedOperation(o *v1alpha1.Override, operations []v1alpha1.Operation) error {
	var open []string
	for i := range operations {
		if operations[i].Name == o.Force {
			return nil
		}
		if !operations[i].Ended() {
			open = append(open, operations[i].Name)
		}
	}
	switch {
	case o.Force == "":
		return nil
	case len(open) == 0:
		return annotationError("force: the set has no Operation %q, and none is open", o.Force)
	}
	slices.Sort(open)
	return annotationError("force: the set has no Operation %q; the open Operations are %s", o.Force, strings.Join(open, ", "))
}

// DescribeUnusedChecks names the override's checks that no pod waits for, and what the pods do wait for. That reveals misspelled names.
// It is only a hint: the ACM alone knows all checks, and an override may come early. The text is empty if every check
// is in use, or if no pod waits for a policy.
func DescribeUnusedChecks(o *v1alpha1.Override, operations []v1alpha1.Operation) string {
	codes := map[string]bool{}
	for i := range operations {
		for _, s := range operations[i].Status.Instances {
			isBlocked := s.State == v1alpha1.Waiting || s.State == v1alpha1.Denied
			if !isBlocked || !Covers(o, s.Index) {
				continue
			}
			for _, r := range s.Reasons {
				if !slices.Contains(unskippablePrefixes, checkOfCode(r.Code)) {
					codes[r.Code] = true
				}
			}
		}
	}
	known := slices.Sorted(maps.Keys(codes))
	unused := slices.DeleteFunc(slices.Clone(o.Checks), func(check string) bool {
		return slices.ContainsFunc(known, func(code string) bool { return check == code || check == checkOfCode(code) })
	})
	if len(known) == 0 || len(unused) == 0 {
		return ""
	}
	return fmt.Sprintf("no pod waits for %s now; they wait for %s", strings.Join(unused, ", "), strings.Join(known, ", "))
}

// checkOfCode returns a reason code's first segment, which names the check.
func checkOfCode(code string) string {
	first, _, _ := strings.Cut(code, ".")
	return first
}
