package compile

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// In Rego a rule that reads a missing fact does not fire, and so approves what it was written to hold. This file writes a second rule
// for each deny and defer of a team. That one gives a reason if the conditions hold up to one that reads an unknown fact, and no later
// condition is known to be false. It is plain Rego, so stock opa gives the same verdict. policies/acm/doubt.rego says what is unknown.

const (
	// doubtsRoot is the first segment of the generated package. No schema applies to it.
	doubtsRoot = "acm_doubts"
	// DoubtsFile has the suffix of a test, so that the usual opa build leaves it out.
	DoubtsFile = "doubts" + bundle.TestSuffix
	// maxUnknownConditions is how many undecided conditions of one body are followed. Further ones that may be undecided count as true.
	maxUnknownConditions = 3
	// maxDoubtBytes bounds the work for helpers that call each other many times.
	maxDoubtBytes = 8 << 20
)

var errTooManyCalls = errors.New("its functions call each other too often")

// doubts are the generated rules of a bundle.
type doubts struct {
	// rules is the text without a package line. It is empty if no rule of a team reads a fact that may be unknown.
	rules  string
	module *ast.Module
	// failure is why the rules are anyUnknownHolds, and do not follow those of the team.
	failure error
}

func (d doubts) text(root string) []byte {
	return fmt.Appendf(nil, "%s# These rules hold a step while a deny or defer cannot be decided.\npackage %s.%s\n\nwritten := true\n\n%s", GeneratedNote, doubtsRoot, root, d.rules)
}

func (d doubts) modules() map[string]*ast.Module {
	if d.module == nil {
		return nil
	}
	return map[string]*ast.Module{doubtsRoot + "/" + DoubtsFile: d.module}
}

// HasDoubts reports whether the compiled bundle has generated rules for unknown facts.
func (b *Bundle) HasDoubts() bool { return b.doubts.module != nil }

// DoubtsText returns those rules for the package data.apps.<root>.
func (b *Bundle) DoubtsText(root string) []byte { return b.doubts.text(root) }

// DoubtsFailure returns why the team's rules cannot be followed, or nil.
func (b *Bundle) DoubtsFailure() error { return b.doubts.failure }

// findDoubts returns the generated rules for a compiled bundle.
func (b *Bundle) findDoubts(library *Library) doubts {
	w := b.newDoubtWriter(library)
	var rules []string
	var places []ast.Location
	for _, r := range b.TeamObjections() {
		if text := w.reasonRule(r); text != "" {
			rules = append(rules, text)
			places = append(places, *r.Location)
		}
	}
	switch {
	case w.written > maxDoubtBytes:
		return b.doubtsAboutAllFacts(errTooManyCalls)
	case rules == nil:
		return doubts{}
	}
	d := doubts{rules: w.withFunctionCopies(strings.Join(append(rules, w.helperTexts...), "\n\n"))}
	module, err := ParseRego(DoubtsFile, d.text(b.Manifest.Policy))
	if err != nil {
		return b.doubtsAboutAllFacts(err)
	}
	for i := range places {
		module.Rules[i+1].Location = &places[i] // An explanation then shows the line of the team's rule.
	}
	d.module = module
	return d
}

// TeamObjections returns the compiled deny and defer rules that a Policy adds, and those of a bundle that give a code of a team.
func (b *Bundle) TeamObjections() []*ast.Rule { return b.teamOutputs("deny", "defer") }

func (b *Bundle) teamOutputs(outputs ...string) (found []*ast.Rule) {
	for _, file := range sortedKeys(b.Modules) {
		m := b.Compiler.Modules[file]
		if !b.InRoot(m) && !m.Package.Path.Equal(b.ExtendedPackage()) {
			continue
		}
		for _, r := range m.Rules {
			isOutput := r.Head.Key != nil && slices.Contains(outputs, regoast.RuleName(r))
			if !isOutput || IsGenerated(r) || ForwardsLibrary(r) {
				continue
			}
			if IsOfPolicy(m) || slices.ContainsFunc(b.codesOf(r), func(code string) bool { return !bundle.IsShippedCode(code) }) {
				found = append(found, r)
			}
		}
	}
	return found
}

// codesOf returns the codes that the rule spells out, or else those of its helpers.
func (b *Bundle) codesOf(r *ast.Rule) []string {
	codes := regoast.Rule{Rule: r}.LiteralCodes()
	if codes != nil {
		return codes
	}
	for helper := range b.WithDependencies(r) {
		if !helper.Module.Package.Path.HasPrefix(regoast.DataRef(regoast.LibraryRoot)) {
			codes = append(codes, regoast.Rule{Rule: helper}.LiteralCodes()...)
		}
	}
	slices.Sort(codes)
	return codes
}

// doubtWriter writes Rego for compiled rules, in which each expression makes one call or comparison, and each variable is bound before its use.
type doubtWriter struct {
	*Bundle
	library *Library
	// findsFailures is true if the sources are the built-ins that fail, in place of unknown facts.
	findsFailures bool
	// variables and written count the names and the bytes so far.
	variables, written int
	sources            map[*ast.Expr][]doubtSource
	// quotes are the reads that only a message needs. They refute no rule.
	quotes map[*ast.Expr]bool
	// helpers has the name of the rule with the unknown facts of each helper, or "". helperTexts has those rules.
	helpers     map[string]string
	helperTexts []string
	// functions has the names of the copies of the team's functions. called lists those functions.
	functions map[string]string
	called    []ast.Ref
}

func (b *Bundle) newDoubtWriter(library *Library) *doubtWriter {
	return &doubtWriter{
		Bundle: b, library: library, sources: map[*ast.Expr][]doubtSource{}, quotes: map[*ast.Expr]bool{},
		helpers: map[string]string{}, functions: map[string]string{},
	}
}

// doubtSource is one way in which an expression may read unknown facts.
type doubtSource struct {
	// conditions bind the variables in binds, and then paths is a set of paths of unknown facts.
	conditions []string
	binds      ast.VarSet
	paths      string
	// onlyFails is true if the unknown fact can make the expression fail, but never hold.
	onlyFails bool
}

// place is a position in a body.
type place struct {
	*regoast.Tracer
	bound ast.VarSet
}

func (p place) after(exprs ...*ast.Expr) place {
	bound := p.bound.Copy()
	for _, e := range exprs {
		bound.Update(outerVariables(e))
	}
	return place{p.Tracer, bound}
}

func outerVariables(e *ast.Expr) ast.VarSet {
	return e.Vars(ast.VarVisitorParams{SkipRefCallHead: true, SkipClosures: true}).Diff(ast.ReservedVars)
}

func (w *doubtWriter) newVariable() ast.Var {
	w.variables++
	return ast.Var(fmt.Sprintf("%sv%d__", ast.LocalVarPrefix, w.variables))
}

// reasonRule returns the generated rule for a deny or defer, or "" if that reads nothing that may be unknown.
func (w *doubtWriter) reasonRule(compiled *ast.Rule) string {
	r, at, _ := w.instantiate(compiled, nil, place{bound: ast.NewVarSet()})
	w.addQuotes(r, at)
	unknown := w.unknownIn(r.Body, at, maxUnknownConditions)
	if unknown == "" {
		return ""
	}
	given := ast.NewObject()
	if codes := w.codesOf(compiled); len(codes) > 0 {
		given.Insert(ast.StringTerm("code"), ast.StringTerm(codes[0]))
	}
	for _, reason := range (regoast.Rule{Rule: compiled}).ObjectsWith("code", "message") {
		for _, key := range []*ast.Term{ast.StringTerm("kind"), ast.StringTerm("cost")} {
			if value := reason.Get(key); value != nil && ast.IsScalar(value.Value) {
				given.Insert(key, value)
			}
		}
	}
	return fmt.Sprintf("reasons contains data.acm.doubt.reason(%s, unknown) if {\nunknown := %s\ncount(unknown) > 0\n%s == 0\n}", given, unknown, timesHeld(textsOfBody(r.Body)))
}

// instantiate returns a copy of one body of a rule with new variables, and its beginning. bindings give a function's parameters the values
// of the arguments, which are terms of the caller.
func (w *doubtWriter) instantiate(compiled *ast.Rule, arguments []*ast.Term, caller place) (r *ast.Rule, at place, bindings []string) {
	r = &ast.Rule{Head: compiled.Head.Copy(), Body: compiled.Body.Copy(), Module: compiled.Module}
	names := map[ast.Var]ast.Var{}
	renamed := map[*ast.Term]bool{}
	rename := func(t *ast.Term) bool {
		if v, isVar := t.Value.(ast.Var); isVar && !renamed[t] && !ast.RootDocumentNames.Contains(t) && !BuiltInNames()[string(v)] {
			if names[v] == "" {
				names[v] = w.newVariable()
			}
			renamed[t] = true
			t.Value = names[v]
		}
		return false
	}
	ast.WalkTerms(r.Head.Args, rename)
	ast.WalkTerms(r.Body, rename)
	for _, result := range []*ast.Term{r.Head.Key, r.Head.Value} {
		if result != nil {
			ast.WalkTerms(result, rename)
		}
	}
	// OPA's index skips a rule for another kind of step. So these conditions come first here too, and the others cost nothing and cannot fail.
	selectsStep := func(e *ast.Expr) bool {
		return e.IsEquality() && len(outerVariables(e)) == 0 && regoast.ReadsBelow(regoast.Rule{}.RefsIn(e), "input.operation", "input.target.goes_down")
	}
	first := slices.DeleteFunc(slices.Clone(r.Body), func(e *ast.Expr) bool { return !selectsStep(e) })
	r.Body = append(first, slices.DeleteFunc(r.Body, selectsStep)...)
	ast.WalkExprs(r.Body, w.noteCall)

	at = place{regoast.NewTracer(w.Compiler, r, new(regoast.MaxTracedCalls)), caller.bound.Copy()}
	at.bound.Update(r.Head.Args.Vars())
	for i, parameter := range r.Head.Args {
		bindings = append(bindings, fmt.Sprintf("%s = data.acm.doubt.untyped(%s)", parameter, arguments[i]))
		if v, isVar := parameter.Value.(ast.Var); isVar && caller.Tracer != nil {
			at.Origins[v] = caller.OriginOf(arguments[i])
		}
	}
	w.written += len(r.Body.String())
	return r, at, bindings
}

// unknownIn returns an expression for the unknown facts that leave a body undecided, or "" if there can be none.
func (w *doubtWriter) unknownIn(body ast.Body, at place, depth int) string {
	var sets []string
	for i, e := range body {
		next := at.after(e)
		for _, source := range w.sourcesOf(e, at) {
			lost := next.bound.Diff(at.bound).Diff(source.binds)
			path := w.newVariable()
			conditions := slices.Concat(textsOfBody(body[:i]), source.conditions, []string{fmt.Sprintf("%s = %s", path, source.paths)})
			conditions = append(conditions, fmt.Sprintf("count(%s) > 0", path))
			conditions = append(conditions, w.notRefuted(body[i+1:], next, lost, depth-1)...)
			set := fmt.Sprintf("union({%s |\n%s\n})", path, strings.Join(conditions, "\n"))
			w.written += len(set)
			sets = append(sets, set)
		}
		at = next
	}
	if len(sets) < 2 {
		return strings.Join(sets, "")
	}
	return "union({\n" + strings.Join(sets, ",\n") + ",\n})"
}

// notRefuted returns conditions that hold unless the rest of a body is known to be false. The lost variables have no value.
func (w *doubtWriter) notRefuted(remainder ast.Body, at place, lost ast.VarSet, depth int) []string {
	if w.findsFailures { // A failure ends the evaluation.
		return nil
	}
	var certain, doubtful ast.Body
	start := at
	for _, e := range remainder {
		next := at.after(e)
		mayBeUndecided := w.sourcesOf(e, at) != nil
		switch {
		case len(e.Vars(ast.VarVisitorParams{}).Intersect(lost)) > 0, w.quotes[e], mayBeUndecided && depth == 0:
			lost.Update(next.bound.Diff(at.bound))
		case mayBeUndecided || doubtful != nil:
			doubtful = append(doubtful, e)
		default:
			certain = append(certain, e)
		}
		at = next
	}
	if doubtful == nil || w.written > maxDoubtBytes {
		return textsOfBody(certain)
	}
	unknown := w.unknownIn(doubtful, start.after(certain...), depth)
	return append(textsOfBody(certain), fmt.Sprintf("%s + count(%s) > 0", timesHeld(textsOfBody(doubtful)), unknown))
}

// sourcesOf returns the ways in which an expression may read unknown facts: itself, in a nested body, or through a helper.
func (w *doubtWriter) sourcesOf(e *ast.Expr, at place) (found []doubtSource) {
	if known, done := w.sources[e]; done || w.written > maxDoubtBytes {
		return known
	}
	add := func(paths string) {
		if paths != "" {
			found = append(found, doubtSource{paths: paths})
		}
	}
	visit := func(t *ast.Term) bool {
		switch v := t.Value.(type) {
		case *ast.ArrayComprehension:
			add(w.unknownIn(v.Body, at, maxUnknownConditions))
		case *ast.SetComprehension:
			add(w.unknownIn(v.Body, at, maxUnknownConditions))
		case *ast.ObjectComprehension:
			add(w.unknownIn(v.Body, at, maxUnknownConditions))
		case ast.Ref:
			if paths := w.unknownInHelper(v); paths != "" {
				found = append(found, doubtSource{paths: paths, onlyFails: !e.Negated && w.isAlias(v)})
			}
			found = append(found, w.sourcesOfRef(e, v, at)...)
		default:
			return false
		}
		return true
	}
	switch terms := e.Terms.(type) {
	case *ast.Every:
		add(w.unknownInEvery(terms, at))
	case *ast.Term:
		ast.WalkTerms(terms, visit)
	case []*ast.Term:
		ast.WalkTerms(ast.Args(terms[1:]), visit)
		add(w.unknownInRules(at.HelperRules(e.Operator()), e.Operands(), at))
		if regoast.OperatorName(e) == ast.ObjectGet.Name && !w.findsFailures {
			found = append(found, w.sourcesOfFact(factRead{ref: at.ReadByObjectGet(e).Ref}, at)...)
		}
	}
	if w.findsFailures {
		found = append(found, sourcesOfFailure(e, at, w.newVariable())...)
	} else {
		found = slices.Concat(found, sourcesOfCondition(e, at), sourcesOfOrder(e, at))
	}
	w.sources[e] = found
	return found
}

func (w *doubtWriter) unknownInEvery(every *ast.Every, at place) string {
	key := every.Key
	if key == nil {
		key = ast.NewTerm(w.newVariable())
	}
	if value, isVar := every.Value.Value.(ast.Var); isVar {
		at.Origins[value] = at.OriginOf(every.Domain).AtKey(key)
	}
	entry := ast.Equality.Expr(every.Value, ast.RefTerm(every.Domain, key))
	return w.unknownIn(append(ast.Body{entry}, every.Body...), at, maxUnknownConditions)
}

// unknownInHelper returns the name of a rule with the unknown facts of the team's helper that a reference leads to, or "".
func (w *doubtWriter) unknownInHelper(ref ast.Ref) string {
	if !regoast.IsOfTeam(ref) {
		return ""
	}
	rules := slices.DeleteFunc(w.Compiler.GetRulesDynamicWithOpts(ref, ast.RulesOptions{}), ForwardsLibrary)
	slices.SortFunc(rules, func(a, b *ast.Rule) int { return a.Location.Compare(b.Location) })
	// The compiler lists each else too.
	for _, r := range slices.Clone(rules) {
		rules = slices.DeleteFunc(rules, func(other *ast.Rule) bool { return other == r.Else || len(other.Head.Args) > 0 })
	}
	key := fmt.Sprint(rules)
	if name, done := w.helpers[key]; done {
		return name
	}
	w.helpers[key] = ""
	if unknown := w.unknownInRules(rules, nil, place{bound: ast.NewVarSet()}); unknown != "" {
		w.helpers[key] = fmt.Sprintf("unknown_in_%s_%d", regoast.RuleName(rules[0]), len(w.helperTexts)+1)
		w.helperTexts = append(w.helperTexts, w.helpers[key]+" := "+unknown)
	}
	return w.helpers[key]
}

// isAlias reports whether a reference leads to a helper that only gives a fact another name. Without the fact it has no value.
func (w *doubtWriter) isAlias(ref ast.Ref) bool {
	rules := w.Compiler.GetRulesDynamicWithOpts(ref, ast.RulesOptions{})
	computes := func(e *ast.Expr) bool {
		return e.Negated || ast.ContainsClosures(e) || (e.IsCall() && !e.IsEquality()) || slices.ContainsFunc(regoast.Rule{}.RefsIn(e), regoast.IsOfTeam)
	}
	return len(rules) == 1 && isOneValue(rules[0]) && !slices.ContainsFunc(rules[0].Body, computes)
}

// unknownInRules returns an expression for the unknown facts that leave a helper undecided, or "". arguments are those of a function's call.
func (w *doubtWriter) unknownInRules(rules []*ast.Rule, arguments []*ast.Term, caller place) string {
	var bodies []string
	mayBeUndecided := false
	for _, first := range rules {
		var earlierFail []string
		for link := first; link != nil && !link.Default; link = link.Else {
			r, at, bindings := w.instantiate(link, arguments, caller)
			held := timesHeld(slices.Concat(bindings, textsOfBody(r.Body)))
			unknown := "set()"
			if found := w.unknownIn(r.Body, at, maxUnknownConditions); found != "" {
				path := w.newVariable()
				unknown = fmt.Sprintf("union({%s |\n%s\n%[1]s = %[3]s\n})", path, strings.Join(slices.Concat(earlierFail, bindings), "\n"), found)
				mayBeUndecided = true
			}
			// A body decides the helper only if it gives the whole value, and no undecided body comes before it.
			holds := "false"
			if link == first && isOneValue(first) && (len(rules) > 1 || first.Head.Value.IsGround()) {
				holds = held + " > 0"
			}
			bodies = append(bodies, fmt.Sprintf(`{"holds": %s, "is_monotone": %t, "unknown": %s}`, holds, w.isMonotone(r.Body), unknown))
			earlierFail = append(earlierFail, held+" == 0")
		}
	}
	if !mayBeUndecided {
		return ""
	}
	return "data.acm.doubt.of_alternatives([\n" + strings.Join(bodies, ",\n") + ",\n])"
}

// isMonotone reports whether the body holds for certain once it holds. Its sources must be known.
func (w *doubtWriter) isMonotone(body ast.Body) bool {
	return !slices.ContainsFunc(body, func(e *ast.Expr) bool {
		return slices.ContainsFunc(w.sources[e], func(s doubtSource) bool { return !s.onlyFails })
	})
}

// noteCall gives a function of the team the name of its copy.
func (w *doubtWriter) noteCall(e *ast.Expr) bool {
	if e.IsCall() && regoast.IsOfTeam(e.Operator()) && w.functions[e.Operator().String()] == "" {
		w.called = append(w.called, e.Operator())
		w.functions[e.Operator().String()] = fmt.Sprint("function_", len(w.called))
	}
	return false
}

// withFunctionCopies returns the rules with a copy of each function that they call. In a team's folder they then still compile after the
// team has renamed a function.
func (w *doubtWriter) withFunctionCopies(rules string) string {
	for i := 0; i < len(w.called); i++ {
		for _, first := range w.Compiler.GetRulesExact(w.called[i]) {
			rules += "\n\n" + w.copyOf(first, w.functions[w.called[i].String()])
		}
	}
	var pairs []string
	for _, name := range sortedKeys(w.functions) {
		pairs = append(pairs, name+"(", w.functions[name]+"(")
	}
	return strings.NewReplacer(pairs...).Replace(rules) + "\n"
}

func (w *doubtWriter) copyOf(first *ast.Rule, name string) string {
	if first.Default {
		return fmt.Sprintf("default %s(_%s) := %s", name, strings.Repeat(", _", len(first.Head.Args)-1), first.Head.Value)
	}
	var parameters ast.Args
	for range first.Head.Args {
		parameters = append(parameters, ast.NewTerm(w.newVariable()))
	}
	var links []string
	for link := first; link != nil; link = link.Else {
		r, _, bindings := w.instantiate(link, parameters, place{bound: ast.NewVarSet()})
		links = append(links, fmt.Sprintf(":= %s if {\n%s\n}", r.Head.Value, strings.Join(append(bindings, textsOfBody(r.Body)...), "\n")))
	}
	return name + parameters.String() + " " + strings.Join(links, " else ")
}

func timesHeld(conditions []string) string {
	return "count([1 |\n" + strings.Join(conditions, "\n") + "\n])"
}

func textsOfBody(body ast.Body) (texts []string) {
	for _, e := range body {
		texts = append(texts, e.String())
	}
	return texts
}

// BuiltInNames returns the first word of each built-in function's name.
var BuiltInNames = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for name := range ast.BuiltinMap {
		first, _, _ := strings.Cut(name, ".")
		names[first] = true
	}
	return names
})

// GeneratedNote begins the Rego files that only stock opa needs.
const GeneratedNote = "# Written by acm. Do not edit this file; acm test --update writes it again.\n"
