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

// explainUnheld explains a set whose pods Kubernetes alone handles. For an observed set it still names the causes, such as members that
// the ACM cannot see, since those have to be mended before the Policy is enforced.
func (r *Reporter) explainUnheld(a *Why, set *snapshot.Set) {
	if set.IsSuspended() {
		a.Note = strings.Join(slices.Insert(set.LeftBySuspension(), 0, "waits for no policy"), "; ")
		a.Outcome = outcomeOfSuspended(set)
		return
	}
	r.addSetCauses(a, set)
	a.Outcome = Done
	a.Note = "is not held, since its Policy has mode Observe" + describeForecast(set) +
		". To see what would have been held: " + r.Shell.Kubectl(r.Namespace, "assent", "status", set.Name)
}
