package bundle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// checkNegatedFacts warns of `not fact` in a rule that favors an approval: the expression also holds while the fact is unknown.
func (l *linter) checkNegatedFacts() {
	favoring := l.rulesFavoringApproval()
	for _, r := range l.rules {
		if !favoring[r.Rule] {
			continue
		}
		ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
			for _, fact := range r.refsIn(e) {
				if e.Negated && isRawValue(fact) && !l.isKnownInRule(r, fact) {
					l.warnings.addOnce(e.Location, "`%s` also holds while %s is unknown, and then favors an approval; "+
						"test for the good value instead, as with `== false`", e.Location.Text, formatRef(fact))
				}
			}
			return false
		})
	}
}

// rulesFavoringApproval returns the rules that make an approval more likely when they hold: approve and its helpers, and the helpers that
// a deny or defer negates.
func (l *linter) rulesFavoringApproval() map[*ast.Rule]bool {
	// sides has the visited rules, by whether they favor an approval. One rule can be on both sides.
	sides := map[bool]map[*ast.Rule]bool{false: {}, true: {}}
	var follow func(r *ast.Rule, favors bool)
	follow = func(r *ast.Rule, favors bool) {
		if sides[favors][r] || packagePath(r.Module)[0] != rootParent {
			return
		}
		sides[favors][r] = true
		for _, e := range r.Body {
			for _, ref := range (rule{}).refsIn(e) {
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

// isRawValue reports whether the reference reads one value below data.facts.raw. A computed last key does not count, since it tests
// whether a table has a row. The collector http is the exception: it has each pod's value under such a key.
func isRawValue(fact ast.Ref) bool {
	if fact.HasPrefix(DataRef("facts", "raw", "http")) {
		return true
	}
	return fact.HasPrefix(DataRef("facts", "raw")) && fact[len(fact)-1].IsGround()
}

// isKnownInRule reports whether the rule itself, or the check `requires`, ensures that the fact exists.
func (l *linter) isKnownInRule(r rule, fact ast.Ref) bool {
	name := formatRef(fact)
	required, _ := objectIn(l.Config(), "checks", "requires")["raw"].([]any)
	for _, listed := range required {
		if name == "data.facts.raw."+strings.ReplaceAll(fmt.Sprint(listed), "{pod}", "*") {
			return true
		}
	}
	isFact := func(ref ast.Ref) bool { return formatRef(ref) == name }
	for _, e := range r.Body {
		if !e.Negated && !ast.ContainsClosures(e) && slices.ContainsFunc(r.refsIn(e), isFact) {
			return true
		}
	}
	return false
}
