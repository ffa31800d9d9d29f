package regoast

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/types"
)

// Origin says where a value in a rule comes from. The zero origin is unknown, and nothing is reported about it.
type Origin struct {
	// Ref is the part of input or data that the value is.
	Ref ast.Ref
	// Literal is the value, if the rule spells it out.
	Literal ast.Value
	// TypeName is the Rego type of a literal, or of a built-in's result.
	TypeName string
	// Builtin is the built-in whose result the value is, or nil.
	Builtin *ast.Builtin
	// entry is the origin of each entry, if a comprehension or a rule has built the collection.
	entry *Origin
	// DefaultType is the type of the default that replaces the value while that is undefined.
	DefaultType string
	// Default is that default.
	Default ast.Value
	// computedFrom is the raw fact from which conversions and arithmetic have made the value. It falls as that rises if isReversed.
	computedFrom ast.Ref
	isReversed   bool
}

// RawFact returns the raw fact without which the value is undefined, or nil. isReversed is true if the value falls as that rises.
func (o Origin) RawFact() (fact ast.Ref, isReversed bool) {
	if o.Ref.HasPrefix(RawRef) && o.Default == nil {
		return o.Ref, false
	}
	return o.computedFrom, o.isReversed
}

// AtKey returns the origin of the value under a key.
func (o Origin) AtKey(key *ast.Term) Origin {
	switch {
	case o.entry != nil:
		return *o.entry
	case o.Ref != nil:
		return Origin{Ref: o.Ref.Append(key)}
	}
	return Origin{}
}

// withDefault returns the origin of a value that has a default. A default that is computed, or that has entries, makes it unknown.
func (o Origin) withDefault(fallback ast.Value) Origin {
	collection, isCollection := fallback.(interface{ Len() int })
	isEmpty := isCollection && collection.Len() == 0
	if !ast.IsScalar(fallback) && !isEmpty {
		return Origin{}
	}
	return Origin{Ref: o.Ref, entry: o.entry, DefaultType: ast.ValueName(fallback), Default: fallback}
}

// AnyKey stands for each key of a collection.
var AnyKey = ast.VarTerm("_")

// MaxTracedCalls bounds how many calls of helpers the linter follows from one rule. Nested calls multiply.
const MaxTracedCalls = 100

// Tracer finds the origins of the values in one compiled rule. It follows variables, object.get, comprehensions and the bundle's helpers.
type Tracer struct {
	compiler *ast.Compiler
	Rule     *ast.Rule
	// definitions compute a variable's origin when it is first needed. origins has the results.
	definitions map[ast.Var]func() Origin
	Origins     map[ast.Var]Origin
	callsLeft   *int
}

// NewTracer returns a tracer for a compiled rule. It lowers callsLeft for each helper that it enters.
func NewTracer(compiler *ast.Compiler, r *ast.Rule, callsLeft *int) *Tracer {
	t := &Tracer{compiler: compiler, Rule: r, definitions: map[ast.Var]func() Origin{}, Origins: map[ast.Var]Origin{}, callsLeft: callsLeft}
	for parameter := range r.Head.Args.Vars() {
		t.Origins[parameter] = Origin{}
	}
	ast.WalkExprs(r, func(e *ast.Expr) bool {
		every, isEvery := e.Terms.(*ast.Every)
		operands := e.Operands()
		switch {
		case e.Negated || len(e.With) > 0:
		case isEvery:
			t.defineVariable(every.Value, func() Origin { return t.OriginOf(every.Domain).AtKey(AnyKey) })
		case e.IsEquality():
			t.defineVariable(operands[0], func() Origin { return t.OriginOf(operands[1]) })
			t.defineVariable(operands[1], func() Origin { return t.OriginOf(operands[0]) })
		case e.IsCall() && len(operands) > max(0, compiler.GetArity(e.Operator())):
			t.defineVariable(operands[len(operands)-1], func() Origin { return t.resultOf(e) })
		}
		return false
	})
	return t
}

// defineVariable keeps the first definition of a variable. Later equalities only compare it.
func (t *Tracer) defineVariable(term *ast.Term, definition func() Origin) {
	v, isVar := term.Value.(ast.Var)
	switch {
	case !isVar:
	case t.definitions[v] == nil:
		t.definitions[v] = definition
	case !v.IsGenerated():
		// The compiler renames only declared variables, so this name may stand for two variables.
		t.Origins[v] = Origin{}
	}
}

// OriginOf returns the origin of a term of the rule.
func (t *Tracer) OriginOf(term *ast.Term) Origin {
	switch v := term.Value.(type) {
	case ast.Var:
		if _, done := t.Origins[v]; !done && t.definitions[v] != nil {
			t.Origins[v] = Origin{} // The two sides of a = b define each other.
			t.Origins[v] = t.definitions[v]()
		}
		return t.Origins[v]
	case ast.Ref:
		return t.OriginOfRef(v)
	case *ast.ArrayComprehension:
		return t.collectionOf(v.Term)
	case *ast.SetComprehension:
		return t.collectionOf(v.Term)
	case *ast.ObjectComprehension:
		return t.collectionOf(v.Value)
	}
	return Origin{Literal: term.Value, TypeName: ast.ValueName(term.Value)}
}

func (t *Tracer) collectionOf(entry *ast.Term) Origin { return Origin{entry: new(t.OriginOf(entry))} }

// OriginOfRef returns the origin of a reference of the rule.
func (t *Tracer) OriginOfRef(ref ast.Ref) Origin {
	if !ast.RootDocumentNames.Contains(ref[0]) {
		return t.followKeys(t.OriginOf(ref[0]), ref[1:])
	}
	for n := range ref {
		if rules := t.HelperRules(ref[:n+1]); len(rules) > 0 {
			return t.followKeys(t.valueOfHelper(rules, nil), ref[n+1:])
		}
	}
	return t.followKeys(Origin{Ref: ref[:1]}, ref[1:])
}

// followKeys returns the origin of the value under a path. A key that comes from input is replaced by its reference, which has a type.
func (t *Tracer) followKeys(o Origin, keys []*ast.Term) Origin {
	for _, key := range keys {
		if ref := t.OriginOf(key).Ref; ref.HasPrefix(ast.InputRootRef) {
			key = ast.NewTerm(ref).SetLocation(key.Location)
		}
		o = o.AtKey(key)
	}
	return o
}

// resultOf returns the origin of what a call returns.
func (t *Tracer) resultOf(call *ast.Expr) Origin {
	builtin := ast.BuiltinMap[OperatorName(call)]
	switch builtin {
	case nil:
		return t.valueOfHelper(t.HelperRules(call.Operator()), call.Operands())
	case ast.ObjectGet:
		return t.ReadByObjectGet(call).withDefault(call.Operand(2).Value)
	case ast.Minus: // It also subtracts sets, but facts and thresholds are never sets.
		if first := t.OriginOf(call.Operand(0)); first.Ref == nil {
			return t.withRawFact(Origin{TypeName: first.TypeName}, call)
		}
		return t.withRawFact(Origin{TypeName: "number"}, call)
	}
	return t.withRawFact(Origin{TypeName: ScalarTypeName(builtin.Decl.Result()), Builtin: builtin}, call)
}

// keepOrder are the built-ins whose result rises with an operand, or falls with the second one of a subtraction or a division.
var keepOrder = []*ast.Builtin{
	ast.Plus, ast.Minus, ast.Multiply, ast.Divide, ast.Round, ast.Floor, ast.Ceil, ast.Count, ast.ToNumber, ast.Lower, ast.Upper, ast.TrimSpace,
	ast.UnitsParse, ast.UnitsParseBytes, ast.ParseNanos, ast.ParseRFC3339Nanos, ast.ParseDurationNanos,
}

// withRawFact returns the origin of a call's result with the first raw fact that it is computed from.
func (t *Tracer) withRawFact(result Origin, call *ast.Expr) Origin {
	builtin := ast.BuiltinMap[OperatorName(call)]
	if !slices.Contains(keepOrder, builtin) {
		return result
	}
	for i, operand := range call.Operands()[:builtin.Decl.Arity()] {
		if fact, isReversed := t.OriginOf(operand).RawFact(); fact != nil {
			reverses := i == 1 && (builtin == ast.Minus || builtin == ast.Divide)
			result.computedFrom = fact
			result.isReversed = isReversed != reverses
			break
		}
	}
	return result
}

// ReadByObjectGet returns the origin of the value that a call of object.get reads.
func (t *Tracer) ReadByObjectGet(call *ast.Expr) Origin {
	object := t.OriginOf(call.Operand(0))
	key := t.OriginOf(call.Operand(1))
	if path, isPath := call.Operand(1).Value.(*ast.Array); isPath {
		return t.followKeys(object, EntriesOf(path))
	}
	mayBePath := key.TypeName == "array" || key.entry != nil || key.Ref.HasPrefix(OwnRef)
	isUnknown := key.Ref == nil && key.TypeName == ""
	if mayBePath || (isUnknown && !t.isUsedAsKey(call.Operand(1))) {
		return Origin{}
	}
	return t.followKeys(object, call.Operands()[1:2])
}

// isUsedAsKey reports whether a reference of the rule has the term as a key, as after `some pod, _ in data.facts.pods`.
func (t *Tracer) isUsedAsKey(term *ast.Term) (used bool) {
	ast.WalkRefs(t.Rule, func(ref ast.Ref) bool {
		used = used || slices.ContainsFunc(ref[1:], term.Equal)
		return used
	})
	return used
}

// HelperRules returns the definitions of one of the bundle's rules or functions.
func (t *Tracer) HelperRules(name ast.Ref) []*ast.Rule {
	if !IsOfTeam(name) || !name.IsGround() {
		return nil
	}
	return t.compiler.GetRulesExact(name)
}

// EnterHelper returns a tracer for a helper's body with the given arguments. It returns nil unless the helper has one definition besides
// its default: several definitions may be meant for values of different types.
func (t *Tracer) EnterHelper(rules []*ast.Rule, arguments []*ast.Term) *Tracer {
	rules = slices.DeleteFunc(slices.Clone(rules), func(r *ast.Rule) bool { return r.Default })
	if len(rules) != 1 || rules[0].Else != nil || *t.callsLeft == 0 {
		return nil
	}
	*t.callsLeft--
	helper := NewTracer(t.compiler, rules[0], t.callsLeft)
	for i, parameter := range rules[0].Head.Args {
		if v, isVar := parameter.Value.(ast.Var); isVar && i < len(arguments) {
			helper.Origins[v] = t.OriginOf(arguments[i])
		}
	}
	return helper
}

func (t *Tracer) valueOfHelper(rules []*ast.Rule, arguments []*ast.Term) Origin {
	helper := t.EnterHelper(rules, arguments)
	if helper == nil || !helper.Rule.Head.Ref().IsGround() {
		return Origin{}
	}
	head := helper.Rule.Head
	if head.RuleKind() == ast.MultiValue {
		return helper.collectionOf(head.Key)
	}
	value := helper.OriginOf(head.Value)
	for _, r := range rules {
		if r.Default {
			return value.withDefault(r.Head.Value.Value)
		}
	}
	return value
}

// EntriesOf returns the entries of a literal array or set, and nil for any other value.
func EntriesOf(value ast.Value) (entries []*ast.Term) {
	if collection, ok := value.(interface{ Foreach(func(*ast.Term)) }); ok {
		collection.Foreach(func(entry *ast.Term) { entries = append(entries, entry) })
	}
	return entries
}

// ScalarTypeName returns the name of a type in a built-in's declaration, or "" unless that is one scalar type.
func ScalarTypeName(declared types.Type) string {
	switch declared.(type) {
	case types.Number, types.String, types.Boolean:
		return declared.String()
	}
	return ""
}
