package snapshot

import (
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// HeldSteps returns the kinds of step that wait for the set's policy, or nil if all do.
func HeldSteps(set *v1alpha1.LiStatefulSet) v1alpha1.Holds {
	if !set.StandsIn() {
		return nil
	}
	return set.Spec.Guards.Held()
}

// WaitsForPolicy reports whether this kind of step waits for the set's policy.
func (s *Set) WaitsForPolicy(step v1alpha1.Held) bool { return HeldSteps(s.LiStatefulSet).Has(step) }

// JoinSteps returns a text such as "drains and scale-ins".
func JoinSteps(steps v1alpha1.Holds) string {
	var words []string
	for _, step := range steps {
		words = append(words, strings.Replace(strings.ToLower(string(step)), "scaleins", "scale-ins", 1))
	}
	commas := max(0, len(words)-2) // only the last "and" stays
	return strings.Replace(strings.Join(words, " and "), " and ", ", ", commas)
}
