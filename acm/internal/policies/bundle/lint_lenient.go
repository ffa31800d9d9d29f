package bundle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// absences warns of `not fact` where that speaks for the step: it also holds while the fact is unknown.
func (l *linter) absences() {
	favoring := l.favoring()
	for _, r := range l.rules {
		if !favoring[r.Rule] {
			continue
		}
		ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
			for _, fact := range r.refs(e) {
				if e.Negated && isRawValue(fact) && !l.knownIn(r, fact) {
					l.warnings.add(e.Location, "`%s` also holds while %s is unknown, and then speaks for the step; "+
						"test for the good value instead, as with `== false`", e.Location.Text, readable(fact))
				}
			}
			return false
		})
	}
}

// favoring are the rules that bring an approval nearer when they hold: approve and its helpers, and what a deny or defer negates.
func (l *linter) favoring() map[*ast.Rule]bool {
	sides := map[bool]map[*ast.Rule]bool{false: {}, true: {}}
	var follow func(r *ast.Rule, favors bool)
	follow = func(r *ast.Rule, favors bool) {
		if sides[favors][r] || packagePath(r.Module)[0] != rootParent {
			return
		}
		sides[favors][r] = true
		for _, e := range r.Body {
			for _, ref := range (rule{}).refs(e) {
				for _, helper := range l.Compiler.GetRules(ref) {
					follow(helper, favors != e.Negated)
				}
			}
		}
	}
	for _, r := range l.rules {
		if name := ruleName(r.Rule); l.inRoot(r.Module) && slices.Contains([]string{"approve", "deny", "defer"}, name) {
			follow(r.Rule, name == "approve")
		}
	}
	return sides[true]
}

// isRawValue leaves out a computed last key: that asks whether a table has a row. But http gives a value for each pod that way.
func isRawValue(fact ast.Ref) bool {
	return fact.HasPrefix(DataRef("facts", "raw", "http")) || fact.HasPrefix(DataRef("facts", "raw")) && fact[len(fact)-1].IsGround()
}

// knownIn says whether the rule itself, or the check `requires`, makes sure that the fact is there.
func (l *linter) knownIn(r rule, fact ast.Ref) bool {
	name := readable(fact)
	required, _ := objectIn(l.Config(), "checks", "requires")["raw"].([]any)
	return slices.ContainsFunc(required, func(listed any) bool {
		return name == "data.facts.raw."+strings.ReplaceAll(fmt.Sprint(listed), "{pod}", "*")
	}) || slices.ContainsFunc(r.Body, func(e *ast.Expr) bool {
		return !e.Negated && !ast.ContainsClosures(e) && slices.ContainsFunc(r.refs(e), func(ref ast.Ref) bool { return readable(ref) == name })
	})
}

// departures warns of a check `guard` that does not say hold_departures. It is off by default only so that older bundles pass their tests.
func (l *linter) departures() {
	first, said := "", false
	l.eachChecks(func(at string, checks map[string]any) {
		if guard := checks["guard"]; first == "" && guard != nil && guard != false {
			first = at
			_, said = objectIn(guard)["hold_departures"]
		}
	})
	if first != "" && !said {
		l.warnings.add(l.dataFile(), `%s.guard: in a wide fault, a pod that is down may still be scaled in, drained or swapped, with the only copy of its data; `+
			`write "hold_departures": true there, or false if that is meant`, first)
	}
}
