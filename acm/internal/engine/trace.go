package engine

import (
	"maps"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/bundle"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Rule is where an answer comes from.
type Rule struct {
	// Place is file:line. Title and Description are those of its METADATA, often empty.
	Place, Title, Description string
	// Read is what the rule and its helpers looked at, sorted by path.
	Read []Look
}

// Look is one value that a rule looked at.
type Look struct {
	// Path is as in Rego: "input.target.down".
	Path string
	// Value is JSON; empty when nothing was there. It may also be NotRecorded or TooLarge.
	Value string
}

// Values of a Look that stand for one that cannot be shown.
const (
	NotRecorded = `"(masked or not recorded)"`
	TooLarge    = `"(too large to show)"`
)

// A rule can make a value that is small in memory and huge as text, and pass it on with `with`.
const (
	mostLookBytes  = 256 << 10
	mostTraceBytes = 4 << 20
)

// trace follows an evaluation: which rule gave which reason, and what each rule looked at. It costs several times the
// evaluation and is only for explaining.
type trace struct {
	policy *Policy
	facts  *recording
	// frames are the rules in which queries run.
	frames map[uint64]*ast.Rule
	rules  map[*ast.Rule]*looks
	given  []given
	// approved are the bundle's rules that approve.
	approved []*ast.Rule
	// described are the rules that describe has seen, and shown is how many bytes of values they took.
	described map[*ast.Rule]Rule
	shown     int
}

// Follow makes the evaluations after it tell where their answers come from.
func (r *Recorded) Follow() {
	r.trace = &trace{policy: r.Policy, facts: r.facts, frames: map[uint64]*ast.Rule{}, rules: map[*ast.Rule]*looks{}, described: map[*ast.Rule]Rule{}}
}

// Origin is the rule that gave a reason; false for reasons of the ACM itself. Only after Follow.
func (r *Recorded) Origin(code, message string) (Rule, bool) {
	rule := r.trace.origin(code, message)
	if rule == nil {
		return Rule{}, false
	}
	return r.trace.describe(rule), true
}

// Approving are the bundle's rules that approved, without what they looked at: that would be everything. Only after Follow.
func (r *Recorded) Approving() []Rule {
	var rules []Rule
	for _, rule := range r.trace.approved {
		rules = append(rules, ruleOf(rule))
	}
	return rules
}

// Objections are the bundle's own rules that may object, without those that pass on what the library says.
func (p *Policy) Objections() []Rule {
	var own []Rule
	for _, output := range []string{"deny", "defer"} {
		for _, rule := range p.compiler.GetRulesExact(p.own(output)) {
			passes := false
			ast.WalkRefs(rule.Body, func(ref ast.Ref) bool {
				passes = passes || ref.HasPrefix(bundle.DataRef("acm", output))
				return passes
			})
			if !passes {
				own = append(own, ruleOf(rule))
			}
		}
	}
	return own
}

// Objects says whether a check of the library can object at all; some only carry thresholds.
func (p *Policy) Objects(check string) bool {
	return slices.ContainsFunc([]string{"deny", "defer"}, func(output string) bool {
		return len(p.compiler.GetRulesExact(bundle.DataRef("acm", "checks", check, output))) > 0
	})
}

func ruleOf(rule *ast.Rule) Rule {
	r := Rule{Place: place(rule.Location)}
	for _, a := range rule.Annotations {
		if a.Title != "" {
			r.Title = a.Title
		}
		if a.Description != "" {
			r.Description = strings.TrimSpace(a.Description)
		}
	}
	return r
}

// looks are what one rule looked at itself, and the rules that it used.
type looks struct {
	paths map[string]look
	uses  map[*ast.Rule]bool
}

// look is a value that a rule read. With part set, the value is a collection that the rule iterated over.
type look struct {
	value *ast.Term
	part  bool
}

// given is a reason as a rule gave it.
type given struct {
	code, message string
	rule          *ast.Rule
}

// Enabled is true.
func (t *trace) Enabled() bool { return true }

// Config asks for no copies of variables: what is needed is looked up as it happens.
func (t *trace) Config() topdown.TraceConfig { return topdown.TraceConfig{} }

// TraceEvent takes one event.
func (t *trace) TraceEvent(e topdown.Event) {
	rule, isRule := e.Node.(*ast.Rule)
	switch e.Op {
	case topdown.EnterOp:
		if !isRule {
			rule = t.frames[e.ParentID]
		}
		t.frames[e.QueryID] = rule
	case topdown.EvalOp:
		t.look(&e, e.Node, false)
	case topdown.ExitOp:
		if body, ok := e.Node.(ast.Body); ok {
			t.look(&e, body, true)
		}
		if isRule {
			t.look(&e, rule.Body, true)
			t.gave(&e, rule)
		}
	}
}

// gave keeps the rule that first gave a reason: others pass it on.
func (t *trace) gave(e *topdown.Event, rule *ast.Rule) {
	if rule.Head.Key == nil {
		if rule.Ref().Equal(t.policy.own("approve")) && !slices.Contains(t.approved, rule) {
			t.approved = append(t.approved, rule)
		}
		return
	}
	reason, ok := e.Plug(rule.Head.Key).Value.(ast.Object)
	if !ok {
		return
	}
	code, message := textAt(reason, "code"), acmv1.CutText(textAt(reason, "message"), acmv1.MaxReasonMessage) // as in the decision
	if code != "" && t.origin(code, message) == nil {
		t.given = append(t.given, given{code: code, message: message, rule: rule})
	}
}

func textAt(o ast.Object, key string) string {
	if t := o.Get(ast.StringTerm(key)); t != nil {
		if s, ok := t.Value.(ast.String); ok {
			return string(s)
		}
	}
	return ""
}

func (t *trace) origin(code, message string) *ast.Rule {
	for _, g := range t.given {
		if g.code == code && g.message == message {
			return g.rule
		}
	}
	return nil
}

// look records the documents that a node refers to. Before an expression runs, only the collection is known.
// Afterwards the single values are known.
func (t *trace) look(e *topdown.Event, node ast.Node, after bool) {
	rule := t.frames[e.QueryID]
	if rule == nil {
		return
	}
	seen := t.rules[rule]
	if seen == nil {
		seen = &looks{paths: map[string]look{}, uses: map[*ast.Rule]bool{}}
		t.rules[rule] = seen
	}
	ast.WalkTerms(node, func(term *ast.Term) bool {
		switch term.Value.(type) {
		case *ast.ArrayComprehension, *ast.SetComprehension, *ast.ObjectComprehension:
			return true // they run as queries of their own
		case ast.Ref:
			if ref, ok := e.Plug(term).Value.(ast.Ref); ok {
				t.note(e, seen, ref, after)
			}
		}
		return false
	})
}

func (t *trace) note(e *topdown.Event, seen *looks, ref ast.Ref, after bool) {
	isInput := ref[0].Equal(ast.InputRootDocument)
	if !isInput && !ref[0].Equal(ast.DefaultRootDocument) {
		return
	}
	if rules := t.policy.compiler.GetRulesForVirtualDocument(ref); len(rules) > 0 {
		for _, r := range rules {
			seen.uses[r] = true
		}
		return
	}
	part := !ref.IsGround()
	if part && after {
		return
	}
	ref = ref.GroundPrefix()
	if len(ref) < 2 || !isInput && len(t.policy.compiler.GetRulesWithPrefix(ref)) > 0 {
		return
	}
	path := ref.String()
	if _, known := seen.paths[path]; known && part {
		return
	}
	seen.paths[path] = look{value: t.find(e, ref, isInput), part: part}
}

// notRecorded stands for a fact that the record does not cover, which is not the same as an absent fact.
var notRecorded = ast.StringTerm(strings.Trim(NotRecorded, `"`))

func (t *trace) find(e *topdown.Event, ref ast.Ref, isInput bool) *ast.Term {
	if isInput {
		if e.Input() == nil {
			return nil
		}
		if v, err := e.Input().Value.Find(ref[1:]); err == nil {
			return ast.NewTerm(v)
		}
		return nil
	}
	var path []string
	for _, key := range ref[1:] {
		if s, ok := key.Value.(ast.String); ok {
			path = append(path, string(s))
		} else {
			path = append(path, key.Value.String())
		}
	}
	if path[0] == factsRoot {
		if found, known := t.facts.find(path[1:]); known {
			return found
		}
		return notRecorded
	}
	return find(t.policy.store.data, path)
}

// describe tells of a rule with everything that it and its helpers looked at.
func (t *trace) describe(rule *ast.Rule) Rule {
	if r, known := t.described[rule]; known {
		return r
	}
	r := ruleOf(rule)
	all := map[string]look{}
	t.gather(rule, all, map[*ast.Rule]bool{})
	paths := slices.Sorted(maps.Keys(all))
	for i, path := range paths {
		if all[path].part && i+1 < len(paths) && within(paths[i+1], path) {
			continue
		}
		r.Read = append(r.Read, Look{Path: path, Value: t.textOf(all[path].value)})
	}
	t.described[rule] = r
	return r
}

func within(path, above string) bool {
	return strings.HasPrefix(path, above+".") || strings.HasPrefix(path, above+"[")
}

func (t *trace) gather(rule *ast.Rule, into map[string]look, visited map[*ast.Rule]bool) {
	if visited[rule] || t.rules[rule] == nil {
		return
	}
	visited[rule] = true
	maps.Copy(into, t.rules[rule].paths)
	for used := range t.rules[rule].uses {
		t.gather(used, into, visited)
	}
}

func (t *trace) textOf(value *ast.Term) string {
	if value == nil {
		return ""
	}
	most := min(mostLookBytes, mostTraceBytes-t.shown)
	text, fits := seenValue{value}.JSON(most)
	if !fits {
		t.shown += max(0, most)
		return TooLarge
	}
	t.shown += len(text)
	return string(text)
}
