package lint

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// checkTeamRules warns of a Policy's Rego that has no rule, or that does not change the extended bundle as it seems to.
func (l *linter) checkTeamRules() {
	if l.Modules[bundle.InlineRules] != nil && !l.hasOwnOutput() {
		l.warnings.AddOnce(&ast.Location{File: bundle.InlineRules}, "it has no rule deny, defer or warn, so it holds no step; rename the rule, or if YAML has joined its lines, write `rego: |`")
	}
	for _, r := range l.rules {
		if !compile.IsOfPolicy(r.Module) || !l.InRoot(r.Module) {
			continue
		}
		name := regoast.RuleName(r.Rule)
		switch {
		case name == "approve":
			l.warnings.AddOnce(r.Location, "approve cannot hold a step, since bundle %s approves by itself; "+
				"write `defer contains r if ...` for the steps that must wait", l.Manifest.Policy)
		case l.Joined[name]:
			l.warnings.AddOnce(r.Location, "nothing reads %s in your Rego, so it extends the helper of that name in bundle %s: it can hold a step, "+
				"and approves none; write `defer contains r if ...` instead", name, l.Manifest.Policy)
		case l.asksForBuiltInAction(r) && !l.Manifest.BringsOwnSystem():
			l.warnings.AddOnce(r.Location, "by_acm has no effect in a Policy's rule: only bundle %s starts a built-in action; "+
				"declare an action of your own in spec.actions", l.Manifest.Policy)
		}
	}
}

// hasOwnOutput reports whether a decision reads any rule of the Policy's Rego.
func (l *linter) hasOwnOutput() bool {
	for r := range l.ReachableRules() {
		if compile.IsOfPolicy(r.Module) {
			return true
		}
	}
	return false
}

// asksForBuiltInAction reports whether the rule writes the key by_acm, or calls the bundles' function of that name.
func (l *linter) asksForBuiltInAction(r regoast.Rule) bool {
	function := regoast.DataRef(bundle.RootParent, l.Manifest.Policy, "by_acm")
	callsFunction := slices.ContainsFunc(r.RefsIn(r.Rule), func(ref ast.Ref) bool { return ref.Equal(function) })
	return callsFunction || r.ObjectsWith("by_acm") != nil
}
