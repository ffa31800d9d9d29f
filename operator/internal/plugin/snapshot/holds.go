package snapshot

import (
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// Holds are the steps of a set that wait for its policy; nil for all.
func Holds(set *v1alpha1.LiStatefulSet) v1alpha1.Holds {
	if !set.StandsIn() {
		return nil
	}
	return set.Spec.Guards.Held()
}

// HoldsBack says whether such steps of the set wait for its policy.
func (s *Set) HoldsBack(step v1alpha1.Held) bool { return Holds(s.LiStatefulSet).Has(step) }

// InWords is such as "drains and scale-ins".
func InWords(steps v1alpha1.Holds) string {
	var words []string
	for _, step := range steps {
		words = append(words, strings.Replace(strings.ToLower(string(step)), "scaleins", "scale-ins", 1))
	}
	return strings.Replace(strings.Join(words, " and "), " and ", ", ", max(0, len(words)-2))
}
