package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"
)

// ruleLooks are what one rule looked at: at all, when its body held, in the expressions that failed, and for the results of its comprehensions.
type ruleLooks struct {
	all, held, failed, collected looks
	hasHeld, hasFailed           bool
}

// looks are values by path, and the rules of each helper that was used.
type looks struct {
	paths map[string]look
	uses  map[use][]*ast.Rule
}

func newLooks() looks { return looks{paths: map[string]look{}, uses: map[use][]*ast.Rule{}} }

// look is a value that a rule read. With part set, the value is a collection that the rule iterated over.
type look struct {
	keys  []string
	value *ast.Term
	part  bool
}

// use names a helper by its first rule, and says whether the helper held.
type use struct {
	first *ast.Rule
	held  bool
}

// of gives what a rule looked at. OPA's index skips a rule whose comparison cannot hold, and no event tells of that
// rule. Evaluating without the index would read facts that the record lacks, so the comparisons are looked up here.
func (t *trace) of(rule *ast.Rule) *ruleLooks {
	if seen := t.rules[rule]; seen != nil {
		return seen
	}
	seen := t.enter(rule)
	at := bindings{plug: func(term *ast.Term) *ast.Term { return term }, input: t.input}
	for _, expr := range rule.Body {
		if expr.Negated || len(expr.With) > 0 {
			continue
		}
		one := newLooks()
		t.look(at, one, expr, nil, true)
		for path, l := range one.paths {
			if seen.all.paths[path] = l; contradicts(expr, l.value) {
				seen.failed.paths[path] = l
			}
		}
	}
	if len(seen.failed.paths) > 0 {
		seen.all = seen.failed
	}
	seen.failed, seen.hasFailed = seen.all, true
	return seen
}

// contradicts says whether an expression surely fails with this value of its reference.
func contradicts(expr *ast.Expr, value *ast.Term) bool {
	if value == nil || value == notRecorded {
		return value == nil
	}
	if !expr.IsCall() {
		return value.Equal(ast.BooleanTerm(false))
	}
	compares := expr.IsEquality() || expr.Operator().Equal(ast.Equal.Ref()) && len(expr.Operands()) == 2
	return compares && slices.ContainsFunc(expr.Operands(), func(o *ast.Term) bool { return ast.IsConstant(o.Value) && !o.Equal(value) })
}

func (t *trace) enter(rule *ast.Rule) *ruleLooks {
	if t.rules[rule] == nil {
		t.rules[rule] = &ruleLooks{all: newLooks(), held: newLooks(), failed: newLooks(), collected: newLooks()}
	}
	return t.rules[rule]
}

// bindings are the variables and the input at one point of an evaluation.
type bindings struct {
	plug  func(*ast.Term) *ast.Term
	input *ast.Term
}

func bindingsOf(e *topdown.Event) bindings { return bindings{plug: e.Plug, input: e.Input()} }

// lookAtBody records a body that has held.
func (t *trace) lookAtBody(at bindings, body ast.Body, into ...looks) {
	for _, l := range into {
		for _, expr := range body {
			t.look(at, l, expr, body, true)
		}
	}
}

// lookAtFailure records an expression that has failed, and the earlier ones that share its variables.
func (t *trace) lookAtFailure(at bindings, into looks, expr *ast.Expr, body ast.Body) {
	t.look(at, into, expr, body, false)
	if _, known := t.feeding[expr]; !known {
		t.feeding[expr] = feeding(expr, body)
	}
	for _, earlier := range t.feeding[expr] {
		t.look(at, into, earlier, body, true)
	}
}

func feeding(expr *ast.Expr, body ast.Body) (all []*ast.Expr) {
	vars := localsOf(expr)
	for _, earlier := range slices.Backward(body[:min(expr.Index, len(body))]) {
		if its := localsOf(earlier); len(its.Intersect(vars)) > 0 {
			vars.Update(its)
			all = append(all, earlier)
		}
	}
	return all
}

func localsOf(expr *ast.Expr) ast.VarSet {
	return expr.Vars(ast.VarVisitorParams{SkipRefCallHead: true}).Diff(ast.ReservedVars)
}

// look records the documents that an expression of a body refers to. Before the expression runs, only a collection is known.
// Afterwards the single values are known.
func (t *trace) look(at bindings, into looks, expr *ast.Expr, body ast.Body, held bool) {
	ast.WalkTerms(expr, func(term *ast.Term) bool {
		switch term.Value.(type) {
		case *ast.ArrayComprehension, *ast.SetComprehension, *ast.ObjectComprehension:
			return true // they run as queries of their own
		case ast.Ref:
			if ref, ok := at.plug(term).Value.(ast.Ref); ok {
				t.note(at, into, narrowed(at, ref, expr, body), held != negates(expr))
			}
		}
		return false
	})
}

func negates(expr *ast.Expr) bool {
	_, not := expr.Terms.(*ast.Not)
	return not || expr.Negated
}

// narrowed adds the keys of object.get to a fact that the compiler has moved out of that call.
func narrowed(at bindings, ref ast.Ref, expr *ast.Expr, body ast.Body) ast.Ref {
	if !expr.Generated || !expr.IsEquality() || !ref.HasPrefix(factsRef) {
		return ref
	}
	for _, call := range body {
		if !call.IsCall() || !call.Operator().Equal(ast.ObjectGet.Ref()) || !call.Operand(0).Equal(expr.Operand(0)) {
			continue
		}
		key := at.plug(call.Operand(1))
		keys, several := key.Value.(*ast.Array)
		if !several {
			return ref.Append(key)
		}
		keys.Foreach(func(key *ast.Term) { ref = ref.Append(key) })
	}
	return ref
}

var factsRef = ast.DefaultRootRef.Append(ast.StringTerm(factsRoot))

func (t *trace) note(at bindings, into looks, ref ast.Ref, held bool) {
	isInput := ref[0].Equal(ast.InputRootDocument)
	if !isInput && !ref[0].Equal(ast.DefaultRootDocument) {
		return
	}
	if rules := t.policy.compiler.GetRulesForVirtualDocument(ref); len(rules) > 0 {
		if target := aliased(rules); target != nil {
			t.note(at, into, target.Concat(ref[len(rules[0].Ref()):]), held)
			return
		}
		var all []*ast.Rule
		for _, r := range rules {
			for ; r != nil; r = r.Else {
				all = append(all, r)
			}
		}
		into.uses[use{first: rules[0], held: held}] = all
		return
	}
	// A key that is itself a reference has no value yet.
	end := 1
	for end < len(ref) && ast.IsConstant(ref[end].Value) {
		end++
	}
	l := look{part: end < len(ref)}
	if ref = ref[:end]; len(ref) < 2 || !isInput && len(t.policy.compiler.GetRulesWithPrefix(ref)) > 0 {
		return
	}
	path := ref.String()
	if _, known := into.paths[path]; known && l.part {
		return
	}
	for _, key := range ref[1:] {
		if s, ok := key.Value.(ast.String); ok {
			l.keys = append(l.keys, string(s))
		} else {
			l.keys = append(l.keys, key.Value.String())
		}
	}
	if isInput {
		l.value = find(at.input, l.keys)
	} else {
		l.value = t.findData(l.keys)
	}
	into.paths[path] = l
}

// aliased is the reference for which a helper such as `http := data.facts.raw.http` is only another name; nil for other helpers.
func aliased(rules []*ast.Rule) ast.Ref {
	r := rules[0]
	if len(rules) > 1 || r.Else != nil || r.Head.Value == nil || len(r.Head.Args) > 0 || !r.Ref().IsGround() {
		return nil
	}
	var target ast.Ref
	for _, expr := range r.Body {
		if term, ok := expr.Terms.(*ast.Term); ok && term.Equal(ast.BooleanTerm(true)) {
			continue
		}
		if target != nil || !expr.IsEquality() || len(expr.With) > 0 || !expr.Operand(0).Equal(r.Head.Value) {
			return nil
		}
		target, _ = expr.Operand(1).Value.(ast.Ref)
	}
	return target
}

func (t *trace) findData(path []string) *ast.Term {
	if path[0] != factsRoot {
		return find(t.policy.store.data, path)
	}
	if found, known := t.facts.find(path[1:]); known {
		return found
	}
	return notRecorded
}
