package acmv1

import "fmt"

// UncheckedWarning is for whoever applies a Policy whose rules cannot be checked in time. The operator and the ACM both give it.
func UncheckedWarning(namespace, name, why string) string {
	return fmt.Sprintf("the rules are not checked yet, and decide nothing until they pass; the condition Ready has the result: "+
		"kubectl describe policies.assent.dev %s -n %s (%s)", name, namespace, why)
}
