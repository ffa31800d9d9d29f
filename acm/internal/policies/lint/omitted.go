package lint

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/regoast"
)

// Kubernetes omits a field that is zero, false or empty ("Optional vs. Required" in its API conventions), and a map may lack any key.
// Such a field is known to be absent, so no doubt holds the step. But in Rego no comparison with it holds, not even != or == 0.

// checkOmittedFields warns of a comparison that would hold for an empty field of an object. A team that tests anywhere whether that
// field exists has thought of the case.
func (l *linter) checkOmittedFields() {
	type comparison struct {
		field string
		at    *ast.Location
	}
	var found []comparison
	isTested := map[string]bool{}
	l.EachTeamExpression(func(e *ast.Expr, at *regoast.Tracer) {
		if term, standsAlone := e.Terms.(*ast.Term); standsAlone && at.OriginOf(term).Ref != nil {
			isTested[regoast.FormatRef(at.OriginOf(term).Ref)] = true
		}
		operator := ast.BuiltinMap[regoast.OperatorName(e)]
		if e.Negated || operator == nil || len(e.Operands()) < 2 {
			return
		}
		for side, operand := range e.Operands()[:2] {
			field, isReversed := at.OriginOf(operand).RawFact()
			other := at.OriginOf(e.Operand(1 - side)).Literal
			if mayBeOmitted(field, other) && holdsIfEmpty(operator, (side == 0) != isReversed, other) {
				found = append(found, comparison{regoast.FormatRef(field), e.Location})
			}
		}
	})
	for _, c := range found {
		if !isTested[c.field] {
			l.warnings.AddOnce(c.at, "%s may be absent, as an empty field or a zero is in Kubernetes, and then this comparison does not hold; "+
				"write a helper for the good case and `not` before it, or read the field with object.get and a default", c.field)
		}
	}
}

// mayBeOmitted reports whether a reference is to a field of an object that is often absent. other is the constant beside it, or nil.
func mayBeOmitted(ref ast.Ref, other ast.Value) bool {
	const objectDepth = 6 // data.facts.raw.objects.LIST.NAME
	if len(ref) <= objectDepth || !regoast.ReadsBelow([]ast.Ref{ref}, "data.facts.raw.objects") {
		return false
	}
	keys := regoast.PathOf(ref)[objectDepth:]
	switch keys[0] {
	case "metadata":
		return slices.Contains(keys, "labels") || slices.Contains(keys, "annotations")
	case "spec": // The API server gives most of its numbers and texts a default.
		return other == ast.Boolean(false)
	}
	return !slices.Contains(keys, "conditions")
}

var emptyValues = []ast.Value{ast.Number("0"), ast.String(""), ast.Boolean(false)}

// holdsIfEmpty reports whether a comparison would hold for an empty field. An empty field makes the left side small if isLeft.
func holdsIfEmpty(operator *ast.Builtin, isLeft bool, other ast.Value) bool {
	otherIsEmpty := other != nil && slices.ContainsFunc(emptyValues, func(empty ast.Value) bool { return empty.Compare(other) == 0 })
	switch operator {
	case ast.Equal, ast.Equality:
		return otherIsEmpty
	case ast.NotEqual:
		return !otherIsEmpty
	case ast.LessThan:
		return isLeft && !otherIsEmpty
	case ast.LessThanEq:
		return isLeft || otherIsEmpty
	case ast.GreaterThan:
		return !isLeft && !otherIsEmpty
	case ast.GreaterThanEq:
		return !isLeft || otherIsEmpty
	}
	return false
}
