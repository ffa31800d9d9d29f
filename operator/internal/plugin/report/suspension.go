package report

import (
	"slices"
	"strings"

	"assent.dev/assent/operator/internal/plugin/snapshot"
)

func outcomeOfSuspended(set *snapshot.Set) Outcome {
	if len(set.LeftBySuspension()) > 0 {
		return NeedsPerson
	}
	return Done
}

// explainSuspended fills in the whole report about a suspended set, or about one of its pods.
func (a *Why) explainSuspended(set *snapshot.Set) {
	a.Note = strings.Join(slices.Insert(set.LeftBySuspension(), 0, "waits for no policy"), "; ")
	a.Outcome = outcomeOfSuspended(set)
}
