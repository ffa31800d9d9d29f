package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// The ACM defers a step when a built-in fails. opa test cannot be told to: there the call is undefined, and the rule does not fire.
// This file writes rules that find such calls for the test helpers. Only a team's folder has them, so they cost a decision nothing.

// FailuresFile has those rules.
const FailuresFile = "failures" + bundle.TestSuffix

const failuresFormat = "%s# These rules find the built-ins that fail, for which the ACM defers.\npackage acm_failures.%s\n\n%s"

var (
	// parsers fail on some values of the right type.
	parsers = []*ast.Builtin{
		ast.ToNumber, ast.Divide, ast.Rem, ast.ParseNanos, ast.ParseRFC3339Nanos, ast.ParseDurationNanos, ast.UnitsParse, ast.UnitsParseBytes,
		ast.SemVerCompare, ast.JSONUnmarshal, ast.YAMLUnmarshal, ast.Base64Decode,
	}
	// neverFail take any value, or are undefined for some without an error.
	neverFail = []*ast.Builtin{
		ast.Equality, ast.Equal, ast.NotEqual, ast.LessThan, ast.LessThanEq, ast.GreaterThan, ast.GreaterThanEq, ast.Member, ast.MemberWithKey,
		ast.Min, ast.Max, ast.JSONPatch, ast.WalkBuiltin,
	}
)

// FailuresText returns those rules for the package data.apps.<root>. It returns nil if no call may fail, or if the rules cannot be followed.
func (b *Bundle) FailuresText(library *Library, root string) []byte {
	w := b.newDoubtWriter(library)
	w.findsFailures = true
	var rules []string
	for _, compiled := range b.teamOutputs("deny", "defer", "warn") {
		r, at, _ := w.instantiate(compiled, nil, place{bound: ast.NewVarSet()})
		if failed := w.unknownIn(r.Body, at, maxUnknownConditions); failed != "" {
			rules = append(rules, fmt.Sprintf("calls contains failure.misread if {\nfailures := %s\nsome failure in failures\n}", failed))
		}
	}
	if rules == nil || w.written > maxDoubtBytes {
		return nil
	}
	text := fmt.Appendf(nil, failuresFormat, GeneratedNote, root, w.withFunctionCopies(strings.Join(append(rules, w.helperTexts...), "\n\n")))
	module, err := ParseRego(FailuresFile, text)
	if err != nil {
		return nil
	}
	trial := *b
	trial.doubts = doubts{module: module}
	if _, err := library.CompileTests(&trial); err != nil {
		return nil
	}
	return text
}

// sourcesOfFailure returns the failure of an expression's built-in. Only a raw fact can have a type that the compiler has not checked.
func sourcesOfFailure(e *ast.Expr, at place, result ast.Var) []doubtSource {
	builtin := ast.BuiltinMap[regoast.OperatorName(e)]
	if builtin == nil || builtin.Decl.Result() == nil || slices.Contains(neverFail, builtin) || len(e.With) > 0 {
		return nil
	}
	arguments := slices.Clone(e.Operands()[:builtin.Decl.Arity()])
	isRaw := func(t *ast.Term) bool {
		fact := at.OriginOf(t).Ref
		return len(fact) > len(regoast.RawRef) && fact.HasPrefix(regoast.RawRef)
	}
	if !slices.Contains(parsers, builtin) && !slices.ContainsFunc(arguments, isRaw) {
		return nil
	}
	call := builtin.Expr(append(arguments, ast.NewTerm(result))...)
	return []doubtSource{{conditions: []string{timesHeld([]string{call.String()}) + " == 0"}, paths: misread(ast.String(builtin.Name).String())}}
}
