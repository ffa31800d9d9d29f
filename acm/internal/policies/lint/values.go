package lint

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/regoast"
)

var (
	comparisons = []string{"eq", "equal", "neq", "lt", "lte", "gt", "gte", "internal.member_2"}
	// scalars names the scalar types of JSON Schema and Rego.
	scalars = map[string]string{"string": "text", "number": "a number", "integer": "a number", "boolean": "true or false"}
)

// checkComparedValues refuses to compare a fact with a value that it never has, such as a stage with "Remove" or a lag with "5". OPA
// checks no enums, no types in < and >, and nothing below a map with free keys.
func (l *linter) checkComparedValues(r regoast.Rule) {
	ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
		for i := 0; i < 2 && slices.Contains(comparisons, regoast.OperatorName(e)); i++ {
			ref := r.ResolveRef(e.Operand(i).Value)
			other := e.Operand(1 - i)
			if ref == nil {
				continue
			}
			l.checkComparedValue(&l.problems, e.Location, ref, other.Value)
			if setOrArray, ok := other.Value.(interface{ Foreach(func(*ast.Term)) }); ok {
				setOrArray.Foreach(func(t *ast.Term) { l.checkComparedValue(&l.problems, e.Location, ref, t.Value) })
			}
		}
		return false
	})
}

// checkTracedValues is checkComparedValues through helpers and functions. It only warns, since stored Policies have such rules.
func (l *linter) checkTracedValues() {
	for _, lookup := range l.Lookups() {
		if lookup.Value != nil && ast.RootDocumentNames.Contains(lookup.Ref[0]) {
			l.checkComparedValue(&l.warnings, lookup.At, lookup.Ref, ast.MustInterfaceToValue(lookup.Value))
		}
	}
}

// checkWeekdays warns of a comparison of time.weekday with a text that it never returns.
func (l *linter) checkWeekdays(r regoast.Rule) {
	var days []string
	for day := range time.Saturday + 1 {
		days = append(days, day.String())
	}
	tracer := regoast.NewTracer(l.Compiler, r.Rule, new(regoast.MaxTracedCalls))
	ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
		for _, compared := range compile.ComparedIn(e, tracer) {
			text, isText := compared.Value.(string)
			if isText && compared.Ref.Equal(ast.Weekday.Ref()) && !slices.Contains(days, text) {
				l.warnings.AddOnce(e.Location, "time.weekday is never %s", bundle.Suggest(text, days))
			}
		}
		return false
	})
}

// checkComparedValue reports a value that the reference's schema rules out, by its type or by an enum.
func (l *linter) checkComparedValue(into *bundle.Problems, at *ast.Location, ref ast.Ref, value ast.Value) {
	schema, _ := l.library.SchemaAt(ref)
	enum, _ := schema["enum"].([]any)
	text, isText := value.(ast.String)
	want := scalars[fmt.Sprint(schema["type"])]
	have := scalars[ast.ValueName(value)]
	switch {
	case want == "" || have == "":
	case want != have:
		into.AddOnce(at, "%s is %s, and never %s", regoast.FormatRef(ref), want, value)
	case isText && enum != nil && !slices.Contains(bundle.UnquotedTexts(enum), string(text)):
		into.AddOnce(at, "%s is never %s; known: %s", regoast.FormatRef(ref), value, strings.Join(bundle.UnquotedTexts(enum), ", "))
	}
}
