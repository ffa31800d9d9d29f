package bundle

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
)

// linter finds rules that compile and never fire. A deny or defer that never fires approves, and neither OPA's checks
// nor an evaluation would report it.
type linter struct {
	*Bundle
	library *Library
	// written are the policy's modules as they were parsed. Helpers of tests are left out: tests see more data.
	written []*ast.Module
	// rules are the compiled rules of those modules: imports are resolved, nested calls are expressions of their own,
	// and every declared variable has a unique name.
	rules []rule

	problems, warnings Problems
}

// lint checks a compiled bundle. Problems refuse the bundle, warnings do not.
func lint(b *Bundle, library *Library) (problems, warnings Problems) {
	l := &linter{Bundle: b, library: library}
	for _, file := range sortedKeys(b.modules) {
		if m := b.modules[file]; within(packagePath(m), b.Manifest.Roots[0]) {
			l.written = append(l.written, m)
			for _, r := range b.Compiler.Modules[file].Rules {
				l.rules = append(l.rules, newRule(r))
			}
		}
	}
	l.outputs()
	l.unreadRules()
	l.names()
	l.unreadThresholds()
	l.requiredFacts()
	l.absences()
	l.departures()
	for _, r := range l.rules {
		l.values(r)
		l.units(r)
		l.quotes(r)
		l.scans(r)
		l.reasonKeys(r)
	}
	for _, m := range l.written {
		l.negations(m)
		l.reasonShapes(m)
	}
	return l.problems, l.warnings
}

// inRoot tells whether a module is in the package that the ACM queries.
func (b *Bundle) inRoot(m *ast.Module) bool {
	return slices.Equal(packagePath(m), b.Manifest.Roots[0])
}

// scans warns of a rule whose time grows with the cluster. Tests are too small to show that, and policy.timeout names
// no rule.
func (l *linter) scans(r rule) {
	known := r.Head.Args.Vars() // A variable that already has a value looks up one row.
	ast.WalkRefs(r.Rule, func(ref ast.Ref) bool {
		for _, table := range []string{"pods", "members", "shards"} {
			if len(ref) < 4 || !ref.HasPrefix(DataRef("facts", table)) || ref[3].IsGround() {
				continue
			}
			key, _ := ref[3].Value.(ast.Var)
			if !known.Contains(key) && r.bound[key] == nil {
				l.warnings.add(placeOf(ref), "goes through all of data.facts.%s, O(n) a decision; "+
					"input.target, input.totals and data.facts.index have what most rules need", table)
			}
		}
		known.Update(ref.OutputVars())
		return false
	})
}
