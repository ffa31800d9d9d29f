package compile

import (
	"fmt"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/regoast"
)

// In Rego a rule does not fire if its message quotes something undefined, even if all of its conditions hold. This file finds such quotes.

// addQuotes adds a source for each field that a deny or defer reads only to print it, and that may be absent.
func (w *doubtWriter) addQuotes(r *ast.Rule, start place) {
	prints := printingExpressions(r, start)
	testsFact := false
	for i, e := range r.Body {
		testsFact = testsFact || (!prints[i] && w.testsFact(e, start.after(r.Body[:i]...)))
	}
	for i, e := range r.Body {
		if !prints[i] || !e.IsEquality() {
			continue
		}
		field := start.fieldReadBy(e.Operand(1))
		// A field of the step selects the steps that have it. acm test names the others.
		if field == nil || field.HasPrefix(regoast.OperationRef) || !w.library.MayBeAbsent(field) {
			continue
		}
		// If no condition tests a collector's fact, the rule fires once the quoted one exists, and that is what it is for.
		if collected, _ := dueAt(w.Manifest, field); collected != nil && !testsFact {
			continue
		}
		w.quotes[e] = true
		if isReadByCondition(e.Operand(1), r.Body, prints) {
			continue
		}
		text := ast.String(regoast.FormatRef(field) + ", which its message quotes, has no value")
		w.sources[e] = append(w.sourcesOf(e, start.after(r.Body[:i]...)), doubtSource{
			conditions: []string{timesHeld([]string{e.String()}) + " == 0", "not data.acm.doubt.cannot_report"},
			paths:      misread(text.String()),
		})
	}
}

// isReadByCondition reports whether the rule's conditions hold only if the term has a value. Most messages quote what the rule has compared.
func isReadByCondition(term *ast.Term, body ast.Body, prints []bool) bool {
	for i, e := range body {
		if !prints[i] && e.IsEquality() && !e.Negated && e.With == nil && e.Operand(1).Equal(term) {
			return true
		}
	}
	return false
}

// misread returns a set of paths for a doubt that no unknown fact causes. text is Rego, and doubt.description puts it into the reason.
func misread(text string) string { return fmt.Sprintf(`{{"misread": %s}}`, text) }

// fieldReadBy returns the part of input or data that a term reads, or nil. A team's helper, or a collection that the rule has built, is
// undefined or empty on purpose.
func (p place) fieldReadBy(term *ast.Term) ast.Ref {
	ref, isRef := term.Value.(ast.Ref)
	if !isRef || regoast.IsOfTeam(ref) || (!ast.RootDocumentNames.Contains(ref[0]) && p.OriginOf(ref[0]).Ref == nil) {
		return nil
	}
	return p.OriginOfRef(ref).Ref
}

// testsFact reports whether an expression does more with a fact than to give it a name.
func (w *doubtWriter) testsFact(e *ast.Expr, at place) (tests bool) {
	if e.IsEquality() && !e.Generated && !ast.ContainsClosures(e) && len(outerVariables(e).Diff(at.bound)) == 1 {
		if name, isVar := e.Operand(0).Value.(ast.Var); isVar && !at.bound.Contains(name) {
			return false
		}
	}
	ast.WalkRefs(e, func(ref ast.Ref) bool {
		tests = tests || at.OriginOfRef(ref).Ref.HasPrefix(regoast.FactsRef)
		return tests
	})
	return tests || w.sourcesOf(e, at) != nil
}

// printingExpressions reports for each expression whether it is a part of the reason as that is written. A read on a line of its own, a
// visit to a collection and a call of a team's function are the usual ways to write a condition, so they do not count.
func printingExpressions(r *ast.Rule, start place) []bool {
	prints := regoast.Rule{Rule: r}.ReasonBuilders()
	inCondition := ast.NewVarSet()
	for i, e := range slices.Backward(r.Body) {
		defined := outerVariables(e).Diff(start.after(r.Body[:i]...).bound)
		isBuiltIn := ast.BuiltinMap[regoast.OperatorName(e)] != nil
		isPart := e.Generated || buildsReason(e, r.Body[:i])
		prints[i] = prints[i] && isBuiltIn && isPart && len(defined) == 1 && len(defined.Intersect(inCondition)) == 0
		if !prints[i] {
			inCondition.Update(e.Vars(ast.VarVisitorParams{SkipRefCallHead: true}))
		}
	}
	return prints
}

// buildsReason reports whether an expression gives a name to an object, or to a text that one of the earlier expressions has joined.
func buildsReason(e *ast.Expr, earlier ast.Body) bool {
	if !e.IsEquality() {
		return false
	}
	value := e.Operand(1)
	_, isObject := value.Value.(ast.Object)
	return isObject || slices.ContainsFunc(earlier, func(call *ast.Expr) bool {
		name := regoast.OperatorName(call)
		return (name == ast.Sprintf.Name || name == ast.Concat.Name) && value.Equal(call.Operand(2))
	})
}
