package bundle

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
)

type unit int

const (
	noUnit unit = iota
	// seconds is the unit of all times in input and data.facts.
	seconds
	// nanoseconds is the unit of the time built-ins.
	nanoseconds
)

var (
	wantNanoseconds = []string{"time.add_date", "time.clock", "time.date", "time.diff", "time.format", "time.weekday"}
	giveNanoseconds = []string{"time.add_date", "time.parse_duration_ns", "time.parse_ns", "time.parse_rfc3339_ns"}
	wantOneUnit     = []string{"gt", "gte", "lt", "lte", "equal", "neq", "plus", "minus"}
)

// units refuses seconds in place of nanoseconds: time.clock(input.now) is always just after midnight in 1970.
func (l *linter) units(r rule) {
	variables := map[ast.Var]unit{}
	note := func(t *ast.Term, u unit) {
		if v, isVar := t.Value.(ast.Var); isVar && variables[v] == noUnit {
			variables[v] = u
		}
	}
	ast.WalkExprs(r.Rule, func(e *ast.Expr) bool {
		name, operands := operatorName(e), e.Operands()
		if ast.BuiltinMap[name] == nil {
			return false
		}
		arity := min(len(operands), ast.BuiltinMap[name].Decl.Arity())
		have, inSeconds := r.unitsOf(operands[:arity], variables)
		switch {
		case e.IsEquality():
			note(operands[0], have[1])
			note(operands[1], have[0])
		case inSeconds != "" && slices.Contains(wantNanoseconds, name):
			l.problems.add(e.Location, "%s wants nanoseconds, and %s is in seconds; write: %[2]s * 1000000000", name, inSeconds)
		case inSeconds != "" && slices.Contains(wantOneUnit, name) && slices.Contains(have, nanoseconds):
			l.problems.add(e.Location, "%s is in seconds, and what it meets here in nanoseconds; write: %[1]s * 1000000000", inSeconds)
		case len(operands) == arity: // The result is not kept.
		case slices.Contains(giveNanoseconds, name):
			note(operands[arity], nanoseconds)
		case name == "plus" || name == "minus":
			note(operands[arity], slices.Max(have))
		}
		return false
	})
}

// unitsOf gives the unit of each argument, and names an argument that is in seconds. Thresholds and raw facts may have
// any unit.
func (r rule) unitsOf(arguments []*ast.Term, variables map[ast.Var]unit) (units []unit, inSeconds string) {
	for _, t := range arguments {
		if withZone, ok := t.Value.(*ast.Array); ok && withZone.Len() > 0 {
			t = withZone.Elem(0)
		}
		v, _ := t.Value.(ast.Var)
		u, ref := variables[v], r.resolve(t.Value)
		switch {
		case ref.HasPrefix(ast.InputRootRef) && !within(pathOf(ref), []string{"input", "options"}),
			ref.HasPrefix(DataRef("facts")) && !ref.HasPrefix(DataRef("facts", "raw")):
			u, inSeconds = seconds, readable(ref)
		case u == seconds:
			inSeconds = "this time"
		}
		units = append(units, u)
	}
	return units, inSeconds
}

func operatorName(e *ast.Expr) string {
	if !e.IsCall() {
		return ""
	}
	return e.Operator().String()
}
