package report

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/internal/plugin/look"
)

func outcomeOfSuspended(set *look.Set) Outcome {
	if len(set.LeftBySuspension()) > 0 {
		return NeedsPerson
	}
	return Done
}

// explainSuspended is the whole answer about a suspended set, or about one of its pods.
func (a *Why) explainSuspended(set *look.Set) {
	a.Note = strings.Join(slices.Insert(set.LeftBySuspension(), 0, "waits for no policy"), "; ")
	a.Outcome = outcomeOfSuspended(set)
}
