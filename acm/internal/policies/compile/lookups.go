package compile

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/regoast"
)

// Lookup is something that a team's rules look for, and that only a cluster can confirm.
type Lookup struct {
	// Path begins with input or data, or is the name of a built-in. A computed key is "".
	Path []string
	// Value is a constant that the rules compare it with, or nil.
	Value any
	// Ref is the Path of a comparison, and At is its place. Neither leaves a sandbox.
	Ref ast.Ref       `json:"-"`
	At  *ast.Location `json:"-"`
}

// Lookups returns the raw facts that the team's deny and defer read, and the constants that they compare anything with.
func (b *Bundle) Lookups() (all []Lookup) {
	reads := factReads{}
	var compared []Lookup
	b.visitTeam(func(e *ast.Expr, at place) {
		b.addReads(reads, e, at)
		compared = append(compared, ComparedIn(e, at.Tracer)...)
	})
	for _, key := range sortedKeys(reads) {
		if ref := reads[key].ref; ref.HasPrefix(regoast.RawRef) {
			all = append(all, Lookup{Path: regoast.PathOf(ref)})
		}
	}
	return append(all, compared...)
}

// EachTeamExpression calls each for all expressions of the team's deny and defer, and of their helpers.
func (b *Bundle) EachTeamExpression(each func(*ast.Expr, *regoast.Tracer)) {
	b.visitTeam(func(e *ast.Expr, at place) { each(e, at.Tracer) })
}

// ComparedIn returns the constants that an expression compares a fact with, by ==, != or in. It leaves out the rule's own default for that fact.
func ComparedIn(e *ast.Expr, at *regoast.Tracer) (found []Lookup) {
	if !slices.Contains([]*ast.Builtin{ast.Equality, ast.Equal, ast.NotEqual, ast.Member}, ast.BuiltinMap[regoast.OperatorName(e)]) {
		return nil
	}
	for i, operand := range e.Operands()[:2] {
		fact := at.OriginOf(operand)
		if fact.Builtin != nil {
			fact.Ref = fact.Builtin.Ref()
		}
		literal := at.OriginOf(e.Operand(1 - i)).Literal
		if fact.Ref == nil || literal == nil || (i == 1 && regoast.OperatorName(e) == ast.Member.Name) {
			continue
		}
		decoded, _ := ast.JSON(literal) //nolint:errcheck // then it is no constant, and nil
		values, isList := decoded.([]any)
		if !isList || regoast.OperatorName(e) != ast.Member.Name {
			values = []any{decoded}
		}
		for _, value := range values {
			isDefault := fact.Default != nil && fact.Default.Compare(ast.MustInterfaceToValue(value)) == 0
			if value != nil && !isDefault && TypeOfJSON(value) != "array" && TypeOfJSON(value) != "object" {
				found = append(found, Lookup{Path: regoast.PathOf(fact.Ref), Value: value, Ref: fact.Ref, At: e.Location})
			}
		}
	}
	return found
}
