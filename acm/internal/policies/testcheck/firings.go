package testcheck

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/regoast"
)

// Firings is a tracer that records how far each rule of a team has got, in its tests and in any later evaluation. Not safe for
// concurrent use.
//
// Every compilation of a bundle copies the parsed modules and keeps their locations. So a location identifies a rule in all of them.
type Firings struct {
	// Steps are the steps for which a test has read the thresholds.
	Steps map[decision.OptionsKey]bool
	// WindowTimes are the values of input.now at which the check window has held a step in a test.
	WindowTimes []float64
	// Trial is the caller's number for the current evaluation. Each rule notes the one that has got it furthest.
	Trial int

	bundle  *compile.Bundle
	library *compile.Library
	rules   []*watchedRule
	byRule  map[*ast.Location]*watchedRule
	byExpr  map[*ast.Location]watchedExpr
	// neverRun are the warnings about rules and tests that nothing evaluates.
	neverRun bundle.Problems
	// test is the test that runs, until it has a warning in invented.
	test     *ast.Rule
	invented bundle.Problems
	recorded recordedTypes
	// files have the watched rules, and misread the warnings about their comparisons.
	files   map[string]bool
	misread bundle.Problems
}

// progress is how far a body has got.
type progress struct {
	// reached is how many expressions of the compiled body were begun, at most.
	reached, reachedInTests int
	// furthest is the Trial that first began that many.
	furthest int
	fired    bool
}

func (p *progress) begin(index, trial int) {
	if index >= p.reached {
		p.reached = index + 1
		p.furthest = trial
	}
}

// lastBegun returns the index of the furthest expression that was begun, or -1.
func (p *progress) lastBegun() int { return max(p.reached, p.reachedInTests) - 1 }

// watchedRule is one body of a team's rule: the rule itself, or an else of it.
type watchedRule struct {
	compiled, written *ast.Rule
	progress
	// reads caches the rules that this one reads.
	reads map[*ast.Rule]bool
	// lacksLeader is true if the rule reads who leads, and no collector reports that. A test that invents a leader then proves nothing.
	lacksLeader bool
	// firedIn has the forms of the steps for which it has fired. Only their type, cause and stage are set.
	firedIn map[decision.OptionsKey]bool
	// invented is why a test in which it has fired does not count.
	invented string
	// byType follows the body for each type of step, if its reason quotes a field that only some steps have.
	byType map[decision.Type]*progress
	// quotedFields has those fields by the index of the compiled expression that reads them.
	quotedFields map[int]ast.Ref
}

type watchedExpr struct {
	rule  *watchedRule
	index int
}

// NewFirings watches the rules that a team has written and that a decision can reach. Those are a Policy's, or all of a team's bundle.
func NewFirings(ctx context.Context, b *compile.Bundle, library *compile.Library, ofPolicy bool) *Firings {
	collected, _ := b.CollectRecordings(ctx) //nolint:errcheck // the run of the tests reports it
	f := &Firings{
		Steps: map[decision.OptionsKey]bool{}, bundle: b, library: library, recorded: typesOfRecordings(collected),
		byRule: map[*ast.Location]*watchedRule{}, byExpr: map[*ast.Location]watchedExpr{}, files: map[string]bool{},
	}
	reachable := b.ReachableRules()
	for _, file := range sortedKeys(b.Modules) {
		if ofPolicy && !compile.IsOfPolicy(b.Modules[file]) {
			continue
		}
		f.neverRun = append(f.neverRun, unreadIn(b, b.Compiler.Modules[file])...)
		for i, written := range b.Modules[file].Rules {
			for compiled := b.Compiler.Modules[file].Rules[i]; compiled != nil; compiled, written = compiled.Else, written.Else {
				if reachable[compiled] && !compiled.Default && !compile.ForwardsLibrary(compiled) {
					f.watch(compiled, written)
				}
			}
		}
	}
	return f
}

func (f *Firings) watch(compiled, written *ast.Rule) {
	m := f.bundle.Manifest
	readsLeader := regoast.ReadsBelow(regoast.Rule{}.RefsIn(compiled.Body), "input.target.is_leader", "input.election", "data.facts.election")
	w := &watchedRule{compiled: compiled, written: written, lacksLeader: readsLeader && !m.Gives("role") && !m.Gives("election")}
	w.firedIn = map[decision.OptionsKey]bool{}
	w.watchEachType(f.library)
	f.rules = append(f.rules, w)
	f.byRule[compiled.Location] = w
	f.files[compiled.Location.File] = true
	// Several compiled expressions may share a location. It stands for the first of them.
	for i, e := range slices.Backward(compiled.Body) {
		if e.Location != nil {
			f.byExpr[e.Location] = watchedExpr{w, i}
		}
	}
}

// Enabled returns true.
func (*Firings) Enabled() bool { return true }

// Config requests no copies of variables.
func (*Firings) Config() topdown.TraceConfig { return topdown.TraceConfig{} }

// TraceEvent records the expressions that begin, and the rules that hold.
func (f *Firings) TraceEvent(e topdown.Event) {
	switch node := e.Node.(type) {
	case *ast.Expr:
		if e.Op == topdown.EvalOp && len(node.With) > 0 {
			f.checkGiven(&e, node.With)
		}
		if e.Op == topdown.EvalOp {
			f.checkTextOrder(&e, node)
		}
		if at, isWatched := f.byExpr[node.Location]; isWatched && e.Op == topdown.EvalOp {
			at.rule.begin(at.index, f.Trial)
			if ofType := at.rule.progressFor(e.Input()); ofType != nil {
				ofType.begin(at.index, f.Trial)
			}
		}
	case *ast.Rule:
		if e.Op == topdown.EnterOp {
			f.enterRule(node)
		}
		if e.Op == topdown.ExitOp {
			f.Fired(node, e.Input())
			f.recordTestStep(&e, node)
		}
	}
}

// Fired records that the body of a compiled rule has held for an input, which may be nil.
func (f *Firings) Fired(r *ast.Rule, input *ast.Term) {
	w := f.byRule[r.Location]
	if w == nil {
		return
	}
	w.fired = true
	w.firedIn[stepFormOf(input)] = true
	if ofType := w.progressFor(input); ofType != nil {
		ofType.fired = true
	}
}

var (
	testingRef = regoast.DataRef(regoast.LibraryRoot, "testing")
	windowRef  = regoast.DataRef(regoast.LibraryRoot, "checks", "window")
	nowKey     = ast.StringTerm("now")
)

// recordTestStep fills Steps from the calls of testing.options_for, and WindowTimes from the reasons of the check window.
func (f *Firings) recordTestStep(e *topdown.Event, held *ast.Rule) {
	switch {
	case held.Head.Name == "options_for" && held.Module.Package.Path.Equal(testingRef):
		var step decision.OptionsKey
		subject, err := ast.JSON(e.Plug(held.Head.Args[1]).Value)
		text, _ := json.Marshal(subject) //nolint:errcheck // it is decoded JSON
		if err == nil && json.Unmarshal(text, &step) == nil {
			f.Steps[step] = true
		}
	case held.Head.Name == "defer" && held.Module.Package.Path.Equal(windowRef):
		if now := e.Input().Get(nowKey); now != nil {
			number, _ := now.Value.(ast.Number)
			seconds, _ := number.Float64()
			f.WindowTimes = append(f.WindowTimes, seconds)
		}
	}
}

// BeginTests notes what among the compiled tests never runs.
func (f *Firings) BeginTests(compiler *ast.Compiler) {
	f.neverRun = append(f.neverRun, unreadAmongTests(f.bundle, compiler)...)
}

// EndTests lets later evaluations start from nothing, and forgets what tests have shown with facts that the rules will never get.
func (f *Firings) EndTests() {
	f.test = nil
	for _, w := range f.rules {
		for _, p := range w.allProgress() {
			p.reachedInTests = p.reached
			p.reached = 0
		}
		if w.lacksLeader {
			w.forgetTests()
		}
	}
}

func (w *watchedRule) forgetTests() {
	for _, p := range w.allProgress() {
		*p = progress{}
	}
}

// unfired returns the progress of the body, and that for each type of step, unless they have fired.
func (w *watchedRule) unfired() []*progress {
	return slices.DeleteFunc(w.allProgress(), func(p *progress) bool { return p.fired })
}

// FurthestTrials returns for each rule that has not fired the Trial that got it furthest, or 0.
func (f *Firings) FurthestTrials() (trials []int) {
	for _, w := range f.rules {
		for _, p := range w.unfired() {
			trials = append(trials, p.furthest)
		}
	}
	return trials
}

// PendingFunctions returns the compiled functions that have not fired.
func (f *Firings) PendingFunctions() (functions []*ast.Rule) {
	for _, w := range f.rules {
		if !w.fired && len(w.compiled.Head.Args) > 0 {
			functions = append(functions, w.compiled)
		}
	}
	return functions
}

// Pending returns the compiled rules whose bodies are still worth evaluating: those that have not fired, and the callers of such functions.
func (f *Firings) Pending() (pending []*ast.Rule) {
	functions := f.PendingFunctions()
	for _, w := range f.rules {
		if len(w.compiled.Head.Args) == 0 && (len(w.unfired()) > 0 || f.callsAny(w, functions)) {
			pending = append(pending, w.compiled)
		}
	}
	return pending
}

func (f *Firings) callsAny(caller *watchedRule, functions []*ast.Rule) bool {
	if functions != nil && caller.reads == nil {
		caller.reads = f.bundle.WithDependencies(caller.compiled)
	}
	return slices.ContainsFunc(functions, func(r *ast.Rule) bool { return caller.reads[r] })
}

// ReadsClock reports whether a pending rule may read input.now.
func (f *Firings) ReadsClock() bool {
	clock := ast.InputRootRef.Append(nowKey)
	for r := range f.bundle.WithDependencies(f.Pending()...) {
		if slices.ContainsFunc(regoast.Rule{}.RefsIn(r.Body), clock.HasPrefix) {
			return true
		}
	}
	return false
}

// NeverFired returns a warning for each rule that has not fired, at the line that it never got past, for each that never runs,
// for each test that invents facts, for each wrong order of texts, and for each misspelled key of a mapping.
func (f *Firings) NeverFired() (warnings bundle.Problems) {
	var neverBegun bundle.Problems
	for _, w := range f.rules {
		name := regoast.RuleName(w.written)
		switch {
		case w.fired:
			warnings = append(warnings, w.silentTypes()...)
		case w.lastBegun() < 0:
			neverBegun.AddOnce(w.written.Location, "%s fired in no test and in no state: no call gets here; correct the rule, or add a test in which it fires", name)
		default:
			at, cause := w.obstacle()
			warnings.AddOnce(at, "%s fired in no test and in no state: %s; correct the rule, or add a test in which it fires", name, cause)
		}
	}
	if warnings == nil { // Otherwise a function was probably not called because its caller ended early.
		warnings = neverBegun
	}
	return slices.Concat(f.neverRun, f.invented, f.misread, misspelledKeys(f.bundle), warnings).SortByPlace()
}

// obstacle returns the written expression that the rule never got past, and a text about it.
func (w *watchedRule) obstacle() (*ast.Location, string) {
	at := w.compiled.Body[w.lastBegun()].Location
	cause := "never had a value"
	for i, e := range w.written.Body {
		if e.Location.Offset <= at.Offset && at.Offset < e.Location.Offset+len(e.Location.Text) {
			at = e.Location
			cause = "never held"
			if i > 0 {
				cause += " together with the conditions before it"
			}
			break
		}
	}
	if w.lacksLeader {
		cause += ", and no collector reports a leader"
	}
	if w.invented != "" {
		cause += ", and a test does not count, since " + w.invented
	}
	const maxQuoted = 120
	text := []rune(strings.Join(strings.Fields(string(at.Text)), " "))
	return at, "`" + string(text[:min(len(text), maxQuoted)]) + "` " + cause
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
