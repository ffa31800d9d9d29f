package engine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"assent.dev/assent/acm/internal/policies/bundle"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// Rule is where an answer comes from.
type Rule struct {
	// Place is file:line. Title and Description are those of its METADATA, often empty.
	Place, Title, Description string
	// Read is what the rule and its helpers looked at. The values that decided come first.
	Read []Look
}

// Look is one value that a rule looked at.
type Look struct {
	// Path is as in Rego: "input.target.down".
	Path string
	// Keys are those of Path, after input or data.
	Keys []string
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
	maxLookBytes  = 256 << 10
	maxTraceBytes = 4 << 20
)

// trace follows an evaluation: which rule gave which reason, and what each rule looked at. It costs several times the
// evaluation and is only for explaining.
type trace struct {
	policy *Policy
	facts  *recording
	input  *ast.Term
	// frames are by the id of their query.
	frames map[uint64]*frame
	rules  map[*ast.Rule]*ruleLooks
	given  []*given
	// feeding are the earlier expressions that share variables with one that has failed.
	feeding map[*ast.Expr][]*ast.Expr
	// approved are the bundle's rules that approve.
	approved []*ast.Rule
	// shown is how many bytes of values describe has given.
	shown int
}

// Follow makes the evaluations after it tell where their answers come from.
func (r *Recorded) Follow() {
	r.trace = &trace{policy: r.Policy, facts: r.facts, frames: map[uint64]*frame{}, rules: map[*ast.Rule]*ruleLooks{}, feeding: map[*ast.Expr][]*ast.Expr{}}
}

// Origin is the rule that gave a reason; false for reasons of the ACM itself. Only after Follow.
func (r *Recorded) Origin(code, message string) (Rule, bool) {
	g := r.trace.origin(code, message)
	if g == nil {
		return Rule{}, false
	}
	return r.trace.describe(g), true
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
		r.Title = cmp.Or(a.Title, r.Title)
		if a.Description != "" {
			r.Description = strings.TrimSpace(a.Description)
		}
	}
	return r
}

// frame is a query that runs in a rule: the rule's body, or one nested in it.
type frame struct {
	seen *ruleLooks
	body ast.Body
	// current is the expression that was begun last.
	current *ast.Expr
	// negated and collects: the query is within a `not`, or a comprehension. Its failure is not the rule's.
	negated, collects bool
}

// given is a reason as a rule gave it.
type given struct {
	code, message string
	rule          *ast.Rule
	// held is what the rule's body read for this reason.
	held looks
	// described is nil until describe has run.
	described *Rule
}

// Enabled is true.
func (t *trace) Enabled() bool { return true }

// Config asks for no copies of variables: what is needed is looked up as it happens.
func (t *trace) Config() topdown.TraceConfig { return topdown.TraceConfig{} }

// TraceEvent takes one event.
func (t *trace) TraceEvent(e topdown.Event) {
	if e.Op == topdown.EnterOp {
		t.begin(&e)
		return
	}
	f := t.frames[e.QueryID]
	if f == nil {
		return
	}
	switch node := e.Node.(type) {
	case *ast.Expr:
		if e.Op == topdown.EvalOp {
			f.current = node
			t.look(bindingsOf(&e), f.seen.all, node, f.body, true)
		}
		if e.Op == topdown.FailOp && !f.negated && !f.collects {
			f.seen.hasFailed = true
			t.lookAtFailure(bindingsOf(&e), f.seen.failed, node, f.body)
		}
	case ast.Body:
		if e.Op == topdown.ExitOp {
			t.lookAtBody(bindingsOf(&e), node, f.seen.all)
		}
		if e.Op == topdown.ExitOp && f.collects && !f.negated {
			t.lookAtBody(bindingsOf(&e), node, f.seen.collected)
		}
	case *ast.Rule:
		if e.Op == topdown.ExitOp {
			f.seen.hasHeld = true
			t.lookAtBody(bindingsOf(&e), node.Body, f.seen.all, f.seen.held)
			t.gave(&e, node)
		}
	}
}

// begin notes in which rule a query runs.
func (t *trace) begin(e *topdown.Event) {
	if t.input == nil {
		t.input = e.Input()
	}
	if rule, ok := e.Node.(*ast.Rule); ok {
		t.frames[e.QueryID] = &frame{seen: t.enter(rule), body: rule.Body}
		return
	}
	parent := t.frames[e.ParentID]
	if parent == nil {
		return
	}
	f := *parent
	f.body, _ = e.Node.(ast.Body)
	if in := parent.current; in != nil {
		f.negated = f.negated || negates(in)
		f.collects = f.collects || !in.IsEvery() && ast.ContainsComprehensions(in)
	}
	t.frames[e.QueryID] = &f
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
		g := &given{code: code, message: message, rule: rule, held: newLooks()}
		t.lookAtBody(bindingsOf(e), rule.Body, g.held)
		t.given = append(t.given, g)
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

func (t *trace) origin(code, message string) *given {
	for _, g := range t.given {
		if g.code == code && g.message == message {
			return g
		}
	}
	for _, g := range t.given { // the ACM may have added a cause
		if g.code == code && strings.HasPrefix(message, g.message+"; ") {
			return g
		}
	}
	return nil
}

// notRecorded stands for a fact that the record does not cover, which is not the same as an absent fact.
var notRecorded = ast.StringTerm(strings.Trim(NotRecorded, `"`))

func (t *trace) textOf(value *ast.Term) string {
	if value == nil {
		return ""
	}
	most := min(maxLookBytes, maxTraceBytes-t.shown)
	text, fits := seenValue{value}.JSON(most)
	if !fits {
		t.shown += max(0, most)
		return TooLarge
	}
	t.shown += len(text)
	return string(text)
}
