package screen

import (
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plan/explain"
)

// typeAndCause describes an Operation, such as "update (canary)" or "swap (maintenance node-1)". The node may be empty.
func typeAndCause(t v1alpha1.OperationType, cause, node string) string {
	name, why := explain.Type(t, cause), strings.TrimSpace(cause+" "+node)
	if name == why {
		return name
	}
	return name + " (" + why + ")"
}
