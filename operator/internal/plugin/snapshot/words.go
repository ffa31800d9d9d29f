package snapshot

import (
	"strings"

	"assent.dev/assent/operator/api/v1alpha1"
)

// JoinSteps returns a text such as "drains and scale-ins".
func JoinSteps(steps v1alpha1.Holds) string {
	var words []string
	for _, step := range steps {
		words = append(words, strings.Replace(strings.ToLower(string(step)), "scaleins", "scale-ins", 1))
	}
	commas := max(0, len(words)-2) // only the last "and" stays
	return strings.Replace(strings.Join(words, " and "), " and ", ", ", commas)
}
