package explain

import (
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/model/facts"
)

// What the paths of the input and of the facts are derived from; see docs/reference/facts.md. The first list that has a path
// or a path above it counts. All other paths are thresholds, or come from the operator's request.
var (
	fromOperator = []string{"input.target.pod", "input.target.peers"}
	fromMembers  = []string{
		"data.facts.members", "data.facts.shards", "data.facts.election", "input.election",
		"input.target.member", "input.target.is_leader", "input.target.quorum", "input.target.leaders", "input.target.shards",
		"input.target.others", "input.totals.quorum", "input.totals.leaders", "input.totals.leaderless",
	}
	fromKubernetes = []string{"data.facts.pods", "data.facts.nodes", "data.facts.index", "input.target", "input.totals"}
)

// sourceOf returns the collector of a path, or the zero value. Of several, it returns the one with the oldest facts.
func sourceOf(path string, ages []decisionlog.Age) decisionlog.Age {
	below := func(paths ...string) bool { return isBelow(path, paths...) }
	gives := func(c decisionlog.Age) bool {
		switch {
		case below(fromOperator...):
			return false
		case below(fromMembers...):
			return c.Members
		case below(fromKubernetes...):
			return c.Collector == facts.Kubernetes
		}
		// Rego writes a key in brackets when it is no identifier.
		dotted := "." + c.Collector
		quoted := `["` + c.Collector + `"]`
		return below("data.facts.raw"+dotted, "data.facts.raw"+quoted, "data.facts.collectors"+dotted, "data.facts.collectors"+quoted)
	}
	var oldest decisionlog.Age
	for _, c := range ages {
		if gives(c) && (oldest.Collector == "" || c.Age > oldest.Age) {
			oldest = c
		}
	}
	return oldest
}

// isBelow reports whether a path is one of the others, or below one.
func isBelow(path string, others ...string) bool {
	return slices.ContainsFunc(others, func(above string) bool {
		tail, found := strings.CutPrefix(path, above)
		return found && (tail == "" || tail[0] == '.' || tail[0] == '[')
	})
}
