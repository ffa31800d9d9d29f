package acmv1

import "fmt"

// UncheckedWarning returns the warning for a Policy whose rules cannot be checked in time when it is applied. The operator and the ACM
// both use it.
func UncheckedWarning(namespace, name, why string) string {
	return fmt.Sprintf("the rules are not checked yet, and decide nothing until they pass; the condition Ready has the result: "+
		"kubectl describe policies.assent.dev %s -n %s (%s)", name, namespace, why)
}
