package engine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// describe tells of the rule of a reason, with everything that it and its helpers looked at.
func (t *trace) describe(g *given) Rule {
	if g.described != nil {
		return *g.described
	}
	own := !g.rule.Ref().HasPrefix(libraryRef)
	all, _ := gather(own, t.everything, t.of(g.rule).all)
	deciding, depth := gather(own, t.deciding, g.held, t.of(g.rule).collected)
	maps.Copy(all, deciding)
	var paths []string
	sorted := slices.Sorted(maps.Keys(all))
	for i, path := range sorted {
		if !all[path].part || i+1 == len(sorted) || !within(sorted[i+1], path) {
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
		r.Read = append(r.Read, Look{Path: path, Keys: all[path].keys, Value: t.textOf(all[path].value)})
	}
	g.described = &r
	return r
}

// Kinds of paths, in the order in which they are shown.
const (
	kindFact = iota
	kindDerived
	kindOther
	// kindStep only says that a rule applies to the step.
	kindStep
	kinds
)

func kindOf(path string) int {
	switch path {
	case "input.operation.pod", "input.operation.takes_down", "input.operation.leaves", "input.operation.joins",
		"input.target.pod", "input.target.goes_down", "input.target.down":
		return kindStep
	}
	switch {
	case within(path, "data.facts"):
		return kindFact
	case within(path, "input.target"), within(path, "input.totals"), strings.HasPrefix(path, "input.election"):
		return kindDerived
	}
	return kindOther
}

func within(path, above string) bool {
	return strings.HasPrefix(path, above+".") || strings.HasPrefix(path, above+"[")
}

// gather follows helpers breadth first. It gives the values, and behind how many helpers each was found. For a bundle's own
// rule it stays out of the library's verdicts: their reasons have explanations of their own.
func gather(own bool, follow func([]*ast.Rule, bool) []looks, level ...looks) (map[string]look, map[string]int) {
	found, depth, visited := map[string]look{}, map[string]int{}, map[use]bool{}
	for n := 0; len(level) > 0; n++ {
		var next []looks
		for _, l := range level {
			for path, value := range l.paths {
				if _, known := found[path]; !known {
					found[path], depth[path] = value, n
				}
			}
			for u, rules := range l.uses {
				if !visited[u] && (!own || !isVerdict(u.first)) {
					visited[u], next = true, append(next, follow(rules, u.held)...)
				}
			}
		}
		level = next
	}
	return found, depth
}

// isVerdict is true for acm.clear, acm.defer and the rest of that package, and for the outputs of a check.
func isVerdict(rule *ast.Rule) bool {
	in := rule.Module.Package.Path
	return in.Equal(libraryRef) || in.HasPrefix(libraryRef) && slices.Contains([]string{"deny", "defer", "warn"}, rule.Head.Ref()[0].String())
}

func (t *trace) everything(rules []*ast.Rule, _ bool) (all []looks) {
	for _, rule := range rules {
		all = append(all, t.of(rule).all)
	}
	return all
}

// deciding is what made a helper hold, or fail. The caller's expression only suggests which of the two happened:
// `idle == false` may hold because every rule but the default failed.
func (t *trace) deciding(rules []*ast.Rule, held bool) []looks {
	var holding, failing []looks
	for _, rule := range rules {
		seen := t.of(rule)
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
	if held && len(holding) > 0 || len(failing) == 0 {
		return holding
	}
	return failing
}
