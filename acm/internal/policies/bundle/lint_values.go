package bundle

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

var (
	comparisons = []string{"eq", "equal", "neq", "lt", "lte", "gt", "gte", "internal.member_2"}
	// scalars names the scalar types of JSON Schema and Rego.
	scalars = map[string]string{"string": "text", "number": "a number", "integer": "a number", "boolean": "true or false"}
)

// values refuses to compare a fact with a value that it never has, such as a stage with "Remove" or a lag with "5". OPA
// checks no enums, no types in < and >, and nothing below a map with free keys.
func (l *linter) values(r rule) {
	ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
		for i := 0; i < 2 && slices.Contains(comparisons, operatorName(e)); i++ {
			ref, other := r.resolve(e.Operand(i).Value), e.Operand(1-i)
			if ref == nil {
				continue
			}
			l.value(e, ref, other.Value)
			if setOrArray, ok := other.Value.(interface{ Foreach(func(*ast.Term)) }); ok {
				setOrArray.Foreach(func(t *ast.Term) { l.value(e, ref, t.Value) })
			}
		}
		return false
	})
}

func (l *linter) value(e *ast.Expr, ref ast.Ref, value ast.Value) {
	schema, _ := l.library.schemaAt(ref)
	enum, _ := schema["enum"].([]any)
	text, isText := value.(ast.String)
	switch want, have := scalars[fmt.Sprint(schema["type"])], scalars[ast.ValueName(value)]; {
	case want == "" || have == "":
	case want != have:
		l.problems.add(e.Location, "%s is %s, and never %s", readable(ref), want, value)
	case isText && enum != nil && !slices.Contains(texts(enum), string(text)):
		l.problems.add(e.Location, "%s is never %s; known: %s", readable(ref), value, strings.Join(texts(enum), ", "))
	}
}

// schemaAt gives the schema of a part of input or data.facts, or nil. It also tells whether the last key may be absent.
func (l *Library) schemaAt(ref ast.Ref) (schema map[string]any, optional bool) {
	at, document := ref[1:], "input"
	if ref.HasPrefix(DataRef("facts")) {
		at, document = ref[2:], "facts"
	} else if !ref[0].Equal(ast.InputRootDocument) {
		return nil, false
	}
	schema, _ = l.schema(document).(map[string]any)
	for _, t := range at {
		name, _ := t.Value.(ast.String)
		field := objectIn(schema, "properties", string(name))
		required, _ := schema["required"].([]any)
		switch {
		case field != nil:
			schema, optional = field, !slices.Contains(required, any(string(name)))
		case schema["items"] != nil:
			schema, optional = objectIn(schema, "items"), true
		case schema["additionalProperties"] != nil || document == "facts":
			// A row of a table, or a raw fact.
			schema, optional = objectIn(schema, "additionalProperties"), true
		default:
			return nil, false
		}
	}
	return schema, optional
}
