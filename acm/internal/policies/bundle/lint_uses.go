package bundle

import (
	"cmp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
)

// useKind says what an expression does with a value.
type useKind int

const (
	// equated is ==, != or in.
	equated useKind = iota
	// ordered is <, <=, > or >=.
	ordered
	// passed is an argument of a built-in that takes one type.
	passed
	// searched is the right side of in.
	searched
	// typeTested is the argument of is_number or a similar built-in.
	typeTested
	// asCondition is a value that stands alone as a condition.
	asCondition
)

// use is one place where a rule relies on the type of a part of input or data.
type use struct {
	at   *ast.Location
	kind useKind
	// operator is the built-in as people write it.
	operator string
	value    origin
	// other is the other side of a comparison, or the type that a built-in takes.
	other origin
}

// usage is what a bundle's rules do with input and data.
type usage struct {
	// reads are all parts that the rules read.
	reads []ast.Ref
	uses  []use
	// everyDomains are the parts whose entries `every` visits.
	everyDomains []ast.Ref
}

// typeWords names Rego's types in messages.
var typeWords = map[string]string{
	"string": "text", "number": "a number", "boolean": "true or false", "array": "a list", "object": "an object", "set": "a set", "null": "empty",
}

func (l *linter) findUsage() *usage {
	u := &usage{}
	for _, r := range l.rules {
		u.addRule(newTracer(l.Compiler, r.Rule, new(maxTracedCalls)))
	}
	return u
}

func (u *usage) addRule(t *tracer) {
	ast.WalkRefs(t.rule, func(ref ast.Ref) bool {
		u.addRead(t.originOfRef(ref))
		return false
	})
	ast.WalkExprs(t.rule, func(e *ast.Expr) bool {
		term, standsAlone := e.Terms.(*ast.Term)
		every, isEvery := e.Terms.(*ast.Every)
		builtin := ast.BuiltinMap[operatorName(e)]
		switch {
		case len(e.With) > 0:
		case isEvery:
			if domain := t.originOf(every.Domain).ref; domain != nil {
				u.everyDomains = append(u.everyDomains, domain)
			}
		case standsAlone:
			u.addUse(use{at: e.Location, kind: asCondition, value: t.originOf(term)})
		case builtin != nil:
			u.addBuiltinCall(t, e, builtin)
		case e.IsCall():
			if helper := t.enterHelper(t.helperRules(e.Operator()), e.Operands()); helper != nil {
				u.addRule(helper)
			}
		}
		return false
	})
}

func (u *usage) addBuiltinCall(t *tracer, e *ast.Expr, builtin *ast.Builtin) {
	operand := func(i int) origin { return t.originOf(e.Operand(i)) }
	add := func(kind useKind, value, other origin) {
		u.addUse(use{at: e.Location, kind: kind, operator: cmp.Or(builtin.Infix, builtin.Name), value: value, other: other})
	}
	compare := func(kind useKind, a, b origin) {
		add(kind, a, b)
		add(kind, b, a)
	}
	switch builtin {
	case ast.ObjectGet:
		u.addRead(t.readByObjectGet(e))
	case ast.Equality, ast.Equal, ast.NotEqual:
		compare(equated, operand(0), operand(1))
	case ast.LessThan, ast.LessThanEq, ast.GreaterThan, ast.GreaterThanEq:
		compare(ordered, operand(0), operand(1))
	case ast.Member:
		add(searched, operand(1), origin{typeName: "array"})
		compare(equated, operand(0), operand(1).atKey(anyKey))
		for _, entry := range entriesOf(operand(1).literal) {
			compare(equated, operand(0), t.originOf(entry))
		}
	case ast.Minus: // It also subtracts sets, but facts and thresholds are never sets.
		add(passed, operand(0), origin{typeName: "number"})
		add(passed, operand(1), origin{typeName: "number"})
	default:
		if builtin == ast.TypeNameBuiltin || strings.HasPrefix(builtin.Name, "is_") {
			add(typeTested, operand(0), origin{})
		}
		for i, declared := range builtin.Decl.FuncArgs().Args {
			add(passed, operand(i), origin{typeName: scalarTypeName(declared)})
		}
	}
}

func (u *usage) addRead(o origin) {
	if o.ref != nil {
		u.reads = append(u.reads, o.ref)
	}
}

func (u *usage) addUse(one use) {
	if one.value.ref != nil {
		u.uses = append(u.uses, one)
	}
}

// usesOf returns the uses of one part of input or data.
func (u *usage) usesOf(path []string) (found []use) {
	matches := func(written, key string) bool { return written == key || written == "" }
	for _, one := range u.uses {
		if len(one.value.ref) == len(path) && slices.EqualFunc(pathOf(one.value.ref), path, matches) {
			found = append(found, one)
		}
	}
	return found
}

// typeOf returns the name of a value's type in Rego, or "" if that is unknown.
func (l *linter) typeOf(o origin) string {
	if o.ref == nil {
		return o.typeName
	}
	if raw := l.rawSchemaAt(o.ref); raw != nil {
		return raw.Type
	}
	schema, _ := l.library.schemaAt(o.ref)
	name, _ := schema["type"].(string)
	if name == "integer" {
		return "number"
	}
	return name
}

// typeOfJSON returns the name of a decoded JSON value's type in Rego.
func typeOfJSON(value any) string { return ast.ValueName(ast.MustInterfaceToValue(value)) }
