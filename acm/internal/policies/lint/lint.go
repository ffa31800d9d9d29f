package lint

import (
	"maps"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/rawtypes"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// linter finds rules that compile and never fire. A deny or defer that never fires approves, and neither OPA's checks
// nor an evaluation would report it.
type linter struct {
	*compile.Bundle
	library *compile.Library
	// raw is the schema of data.facts.raw.
	raw *rawtypes.Schema
	// written are the policy's modules as they were parsed. Helpers of tests are left out: tests see more data.
	written []*ast.Module
	// rules are the compiled rules of those modules: imports are resolved, nested calls are expressions of their own,
	// and every declared variable has a unique name.
	rules []regoast.Rule

	problems, warnings bundle.Problems
	// missingFacts are the warnings about facts and groups that never exist. They fail acm test and acm check.
	missingFacts bundle.Problems
}

// Check checks a compiled bundle. Problems refuse the bundle, warnings do not. The warnings include those that the bundle has already.
func Check(b *compile.Bundle, library *compile.Library) (problems, warnings bundle.Problems) {
	l := &linter{Bundle: b, library: library, raw: rawSchema(b.Manifest)}
	l.selectRules()
	l.checkOutputs()
	l.checkMisspelledOutputs()
	l.checkNames()
	l.checkForStatus()
	l.checkUnreadThresholds()
	l.checkRequiredFacts()
	l.checkFactsOfChecks()
	l.checkNegatedFacts()
	for _, r := range l.rules {
		l.checkComparedValues(r)
		l.checkTimeUnits(r)
		l.checkReasonKeys(r)
		l.checkMeanings(r)
	}
	for _, m := range l.written {
		l.checkNegatedCalls(m)
		l.checkReasonShapes(m)
	}
	for _, p := range l.missingFacts {
		p.FailsCheck = true
		l.warnings = append(l.warnings, p)
	}
	return l.problems, l.warnings
}

// selectRules sets written and rules. Of a shared package it takes only what this policy reads: the rest may need other collectors.
func (l *linter) selectRules() {
	reachable := l.ReachableRules()
	for _, file := range sortedKeys(l.Modules) {
		m := l.Modules[file]
		isShared := regoast.IsSharedPath(regoast.PackagePath(m))
		if !isShared && !bundle.IsAtOrUnder(regoast.PackagePath(m), l.Manifest.Roots[0]) {
			continue
		}
		selected := &ast.Module{Package: m.Package, Imports: m.Imports}
		for i, r := range l.Compiler.Modules[file].Rules {
			if !isShared || reachable[r] {
				selected.Rules = append(selected.Rules, m.Rules[i])
				l.rules = append(l.rules, regoast.NewRule(r))
			}
		}
		l.written = append(l.written, selected)
	}
}

// checkForStatus adds the warnings that a stored Policy's status shows: about types, listed codes, and how rules combine.
// It must run after checkNames.
func (l *linter) checkForStatus() {
	first := len(l.warnings)
	l.warnings = append(l.warnings, l.Warnings...)
	if l.DoubtsFailure() != nil {
		l.warnings.AddOnce(&ast.Location{File: l.Folder}, "these rules cannot be followed, so any failed read holds a step; list their facts under checks.requires: %v", l.DoubtsFailure())
	}
	used := l.findUsage()
	l.checkRawFacts(used)
	l.checkThresholdTypes(used)
	l.checkListedCodes()
	l.checkHiddenCosts()
	l.checkTeamRules()
	l.checkInputKeys(used)
	l.checkTracedValues()
	l.checkOmittedFields()
	for _, r := range l.rules {
		l.checkWeekdays(r)
	}
	l.checkCutLists(used)
	for _, m := range l.written {
		l.checkMessageArguments(m)
	}
	l.checkRulesBesideNeeds()
	for i := first; i < len(l.warnings); i++ {
		l.warnings[i].InStatus = true
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
