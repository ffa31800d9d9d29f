package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// describeReason returns the rule of a reason, with everything that it and its helpers read.
func (t *trace) describeReason(g *givenReason) Rule {
	if g.described != nil {
		return *g.described
	}
	isBundleRule := !g.rule.Ref().HasPrefix(libraryRef)
	all, _ := gatherReads(isBundleRule, t.allReads, t.readsOf(g.rule).all)
	deciding, depth := gatherReads(isBundleRule, t.decidingReads, g.held, t.readsOf(g.rule).collected)
	maps.Copy(all, deciding)
	var paths []string
	sorted := slices.Sorted(maps.Keys(all))
	for i, path := range sorted {
		// A collection is left out if one of its elements is listed. In sorted order, that element comes next.
		hasListedElement := i+1 < len(sorted) && isBelowPath(sorted[i+1], path)
		if !all[path].part || !hasListedElement {
			paths = append(paths, path)
		}
	}
	rank := func(path string) int {
		if _, decided := deciding[path]; decided {
			return kindOf(path)
		}
		return kinds + kindOf(path)
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Or(rank(a)-rank(b), depth[a]-depth[b]) })
	r := ruleOf(g.rule)
	for _, path := range paths {
		r.Read = append(r.Read, ReadValue{Path: path, Keys: all[path].keys, Value: t.textOf(all[path].value)})
	}
	g.described = &r
	return r
}

// Kinds of paths, in the order in which they are shown.
const (
	kindFact = iota
	kindDerived
	kindOther
	// kindStep only shows that a rule applies to the step.
	kindStep
	// kinds is the number of kinds.
	kinds
)

func kindOf(path string) int {
	switch path {
	case "input.operation.pod", "input.operation.takes_down", "input.operation.leaves", "input.operation.joins",
		"input.target.pod", "input.target.goes_down", "input.target.down":
		return kindStep
	}
	switch {
	case isBelowPath(path, "data.facts"):
		return kindFact
	case isBelowPath(path, "input.target"), isBelowPath(path, "input.totals"), strings.HasPrefix(path, "input.election"):
		return kindDerived
	}
	return kindOther
}

func isBelowPath(path, above string) bool {
	return strings.HasPrefix(path, above+".") || strings.HasPrefix(path, above+"[")
}

// gatherReads follows helpers breadth first. It returns the values, and behind how many helpers each was found. For a bundle's own rule
// it does not enter the library's verdicts: their reasons have explanations of their own.
func gatherReads(isBundleRule bool, follow func([]*ast.Rule, bool) []readSet, level ...readSet) (map[string]tracedValue, map[string]int) {
	found := map[string]tracedValue{}
	depth := map[string]int{}
	visited := map[helperUse]bool{}
	for n := 0; len(level) > 0; n++ {
		var next []readSet
		for _, l := range level {
			for path, value := range l.paths {
				if _, known := found[path]; !known {
					found[path] = value
					depth[path] = n
				}
			}
			for u, rules := range l.uses {
				if !visited[u] && (!isBundleRule || !isVerdict(u.first)) {
					visited[u] = true
					next = append(next, follow(rules, u.held)...)
				}
			}
		}
		level = next
	}
	return found, depth
}

// isVerdict reports whether the rule is acm.clear, acm.defer or another rule of that package, or an output of a check.
func isVerdict(rule *ast.Rule) bool {
	in := rule.Module.Package.Path
	if in.Equal(libraryRef) {
		return true
	}
	return in.HasPrefix(libraryRef) && slices.Contains([]string{"deny", "defer", "warn"}, rule.Head.Ref()[0].String())
}

// allReads returns everything that the rules of a helper read.
func (t *trace) allReads(rules []*ast.Rule, _ bool) (all []readSet) {
	for _, rule := range rules {
		all = append(all, t.readsOf(rule).all)
	}
	return all
}

// decidingReads returns the reads that made a helper hold, or fail. held comes from the caller's expression, and only suggests which of
// the two happened: `idle == false` may hold because every rule but the default failed.
func (t *trace) decidingReads(rules []*ast.Rule, held bool) []readSet {
	var holding, failing []readSet
	for _, rule := range rules {
		seen := t.readsOf(rule)
		if seen.hasHeld && !rule.Default {
			holding = append(holding, seen.held, seen.collected)
		}
		if seen.hasFailed {
			failing = append(failing, seen.failed, seen.collected)
		}
		if rule.Else != nil {
			holding = append(holding, seen.failed)
		}
	}
	hasHeld := held && len(holding) > 0
	if hasHeld || len(failing) == 0 {
		return holding
	}
	return failing
}
