package scan

import (
	"bytes"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"

	"assent.dev/assent/operator/api/v1alpha1"
)

// LeavesRejoinUndeclared reports whether the named policy is a shipped bundle, or a Policy on top of one, and neither says whether an
// empty member rejoins.
func (all Systems) LeavesRejoinUndeclared(name string, policies []v1alpha1.Policy) bool {
	mentionsIt := func(field *runtime.RawExtension) bool {
		return field != nil && bytes.Contains(field.Raw, []byte(`"rejoins_empty"`))
	}
	if at := slices.IndexFunc(policies, func(p v1alpha1.Policy) bool { return p.Name == name }); at >= 0 {
		spec := &policies[at].Spec
		if mentionsIt(spec.Checks) || mentionsIt(spec.Overrides) {
			return false
		}
		name = spec.Extends
	}
	return slices.ContainsFunc(all, func(s *System) bool { return s.Policy == name && !s.declaresRejoin })
}
