package lint

import (
	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// This file warns of mistakes with which a rule compiles, and then does not hold the steps that it was written for.

// checkInputKeys warns of a key that the input never has. OPA's schema check misses those that object.get reads.
func (l *linter) checkInputKeys(u *usage) {
	for _, ref := range u.reads {
		if !ref[0].Equal(ast.InputRootDocument) {
			continue
		}
		for i := 1; i < len(ref); i++ {
			parent, _ := l.library.SchemaAt(ref[:i])
			known := bundle.ObjectIn(parent, "properties")
			key, isText := ref[i].Value.(ast.String)
			isClosed := known != nil && bundle.ObjectIn(parent, "additionalProperties") == nil
			if isText && isClosed && known[string(key)] == nil {
				l.warnings.AddOnce(regoast.PlaceOf(ref[:i+1]), "%s has no %s", regoast.FormatRef(ref[:i]), bundle.Suggest(string(key), sortedKeys(known)))
			}
		}
	}
}

func isCallOf(t *ast.Term, builtin *ast.Builtin) bool {
	call, isCall := t.Value.(ast.Call)
	return isCall && call[0].Value.Compare(builtin.Ref()) == 0
}

// checkMessageArguments warns of a Policy's reason that prints a field which only some steps have. For all others the whole rule is undefined.
// A rule that reads the step's type or cause, or a helper, may have ruled those out.
func (l *linter) checkMessageArguments(m *ast.Module) {
	helpers := regoast.RulesByName(m)
	for _, r := range m.Rules {
		name := regoast.RuleName(r)
		if r.Location.File != bundle.InlineRules || (name != "deny" && name != "defer") {
			continue
		}
		timesRead := map[string]int{}
		ast.WalkRefs(r, func(ref ast.Ref) bool {
			timesRead[ref.String()]++
			return false
		})
		selectsSteps := timesRead["input.operation.type"]+timesRead["input.operation.cause"] > 0
		ast.WalkVars(r.Body, func(v ast.Var) bool {
			selectsSteps = selectsSteps || helpers[string(v)] != nil
			return false
		})
		for _, ref := range printedRefs(r) {
			_, optional := l.library.SchemaAt(ref)
			isOfStep := ref.HasPrefix(regoast.OperationRef) && len(ref) == len(regoast.OperationRef)+1
			if isOfStep && optional && !selectsSteps && timesRead[ref.String()] == 1 {
				l.warnings.AddOnce(regoast.PlaceOf(ref), "some steps have no %s, and this rule holds none of them; print object.get(input.operation, %s, \"\")",
					regoast.FormatRef(ref), ref[len(ref)-1])
			}
		}
	}
}

// printedRefs returns the references that the rule passes to sprintf.
func printedRefs(r *ast.Rule) (refs []ast.Ref) {
	ast.WalkTerms(r, func(t *ast.Term) bool {
		if !isCallOf(t, ast.Sprintf) {
			return false
		}
		call, _ := t.Value.(ast.Call)
		values, isList := call[len(call)-1].Value.(*ast.Array)
		for i := 0; isList && i < values.Len(); i++ {
			if ref, isRef := values.Elem(i).Value.(ast.Ref); isRef {
				refs = append(refs, ref)
			}
		}
		return false
	})
	return refs
}
