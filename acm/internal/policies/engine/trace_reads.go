package engine

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"
)

// ruleReads are what one rule read: in total, when its body held, in the expressions that failed, and for the results of its
// comprehensions.
type ruleReads struct {
	all, held, failed, collected readSet
	hasHeld, hasFailed           bool
}

// readSet has values by path, and the rules of each helper that was used.
type readSet struct {
	paths map[string]tracedValue
	uses  map[helperUse][]*ast.Rule
}

func newReadSet() readSet {
	return readSet{paths: map[string]tracedValue{}, uses: map[helperUse][]*ast.Rule{}}
}

// tracedValue is a value that a rule read. With part set, the value is a collection that the rule iterated over.
type tracedValue struct {
	keys  []string
	value *ast.Term
	part  bool
}

// helperUse identifies a helper by its first rule, and records whether the helper held.
type helperUse struct {
	first *ast.Rule
	held  bool
}

// readsOf returns what a rule read. OPA's index skips a rule whose comparison cannot hold, and such a rule has no events. Evaluating
// without the index would read facts that the record lacks, so the comparisons are looked up here.
func (t *trace) readsOf(rule *ast.Rule) *ruleReads {
	if seen := t.rules[rule]; seen != nil {
		return seen
	}
	seen := t.ensureReads(rule)
	at := bindings{plug: func(term *ast.Term) *ast.Term { return term }, input: t.input}
	for _, expr := range rule.Body {
		if expr.Negated || len(expr.With) > 0 {
			continue
		}
		one := newReadSet()
		t.recordExpr(at, one, expr, nil, true)
		for path, l := range one.paths {
			seen.all.paths[path] = l
			if surelyFails(expr, l.value) {
				seen.failed.paths[path] = l
			}
		}
	}
	if len(seen.failed.paths) > 0 {
		seen.all = seen.failed
	}
	seen.failed = seen.all
	seen.hasFailed = true
	return seen
}

// surelyFails reports whether an expression fails for certain with this value of its reference.
func surelyFails(expr *ast.Expr, value *ast.Term) bool {
	if value == nil || value == notRecorded {
		return value == nil
	}
	if !expr.IsCall() {
		return value.Equal(ast.BooleanTerm(false))
	}
	isComparison := expr.Operator().Equal(ast.Equal.Ref()) && len(expr.Operands()) == 2
	compares := expr.IsEquality() || isComparison
	return compares && slices.ContainsFunc(expr.Operands(), func(o *ast.Term) bool { return ast.IsConstant(o.Value) && !o.Equal(value) })
}

// ensureReads returns the rule's record, and creates it if there is none.
func (t *trace) ensureReads(rule *ast.Rule) *ruleReads {
	if t.rules[rule] == nil {
		t.rules[rule] = &ruleReads{all: newReadSet(), held: newReadSet(), failed: newReadSet(), collected: newReadSet()}
	}
	return t.rules[rule]
}

// bindings are the variables and the input at one point of an evaluation.
type bindings struct {
	plug  func(*ast.Term) *ast.Term
	input *ast.Term
}

func bindingsOf(e *topdown.Event) bindings { return bindings{plug: e.Plug, input: e.Input()} }

// recordBody records the reads of a body that has held.
func (t *trace) recordBody(at bindings, body ast.Body, into ...readSet) {
	for _, l := range into {
		for _, expr := range body {
			t.recordExpr(at, l, expr, body, true)
		}
	}
}

// recordFailure records the reads of an expression that has failed, and of the earlier ones that share its variables.
func (t *trace) recordFailure(at bindings, into readSet, expr *ast.Expr, body ast.Body) {
	t.recordExpr(at, into, expr, body, false)
	if _, known := t.feeding[expr]; !known {
		t.feeding[expr] = feedingExprs(expr, body)
	}
	for _, earlier := range t.feeding[expr] {
		t.recordExpr(at, into, earlier, body, true)
	}
}

// feedingExprs returns the earlier expressions of a body that share variables with expr, directly or through each other.
func feedingExprs(expr *ast.Expr, body ast.Body) (all []*ast.Expr) {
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

// recordExpr records the documents that an expression of a body refers to. Before the expression runs, only a collection is known.
// Afterwards the single values are known.
func (t *trace) recordExpr(at bindings, into readSet, expr *ast.Expr, body ast.Body, held bool) {
	ast.WalkTerms(expr, func(term *ast.Term) bool {
		switch term.Value.(type) {
		case *ast.ArrayComprehension, *ast.SetComprehension, *ast.ObjectComprehension:
			return true // they run as queries of their own
		case ast.Ref:
			if ref, ok := at.plug(term).Value.(ast.Ref); ok {
				t.recordRef(at, into, withObjectGetKeys(at, ref, expr, body), held != isNegated(expr))
			}
		}
		return false
	})
}

func isNegated(expr *ast.Expr) bool {
	_, not := expr.Terms.(*ast.Not)
	return not || expr.Negated
}

// withObjectGetKeys appends the keys of object.get to a fact that the compiler has moved out of that call. It returns any other reference
// unchanged.
func withObjectGetKeys(at bindings, ref ast.Ref, expr *ast.Expr, body ast.Body) ast.Ref {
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

// recordRef records one reference: as the use of a helper if it leads to rules, else as a value of input or data.
func (t *trace) recordRef(at bindings, into readSet, ref ast.Ref, held bool) {
	isInput := ref[0].Equal(ast.InputRootDocument)
	if !isInput && !ref[0].Equal(ast.DefaultRootDocument) {
		return
	}
	if rules := t.policy.compiler.GetRulesForVirtualDocument(ref); len(rules) > 0 {
		if target := aliasTarget(rules); target != nil {
			t.recordRef(at, into, target.Concat(ref[len(rules[0].Ref()):]), held)
			return
		}
		var all []*ast.Rule
		for _, r := range rules {
			for ; r != nil; r = r.Else {
				all = append(all, r)
			}
		}
		into.uses[helperUse{first: rules[0], held: held}] = all
		return
	}
	// A key that is itself a reference has no value yet.
	end := 1
	for end < len(ref) && ast.IsConstant(ref[end].Value) {
		end++
	}
	l := tracedValue{part: end < len(ref)}
	ref = ref[:end]
	if len(ref) < 2 {
		return
	}
	isPackage := !isInput && len(t.policy.compiler.GetRulesWithPrefix(ref)) > 0
	if isPackage {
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
		l.value = termAt(at.input, l.keys)
	} else {
		l.value = t.findData(l.keys)
	}
	into.paths[path] = l
}

// aliasTarget returns the reference for which a helper such as `http := data.facts.raw.http` is only another name. It returns nil for
// other helpers.
func aliasTarget(rules []*ast.Rule) ast.Ref {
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

// findData returns the value at a path below data, or notRecorded for a fact that the record does not cover.
func (t *trace) findData(path []string) *ast.Term {
	if path[0] != factsRoot {
		return termAt(t.policy.store.data, path)
	}
	if found, known := t.facts.findRecorded(path[1:]); known {
		return found
	}
	return notRecorded
}
