package exhaustive

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/judge"
)

// Report is the result of a check.
type Report struct {
	// States is how many states were tried, of AllStates. They differ if the context has ended.
	States, AllStates int
	// Steps is how many steps the oracle judged. Evaluated is how many of them the policy judged too.
	Steps, Evaluated int
	// Findings has at most one entry for each rule, the one with the smallest state first.
	Findings []Finding
}

// Finding is the smallest state in which a policy breaks a rule.
type Finding struct {
	Rule Rule
	// Text says what is wrong, in which state.
	Text string
	// Test is a Rego test that fails as long as the policy does that.
	Test string
	// Count is the number of states in which the policy breaks the rule.
	Count int
}

// breach is one broken rule in one state.
type breach struct {
	rule Rule
	step step
}

// outcome is what was found in one state.
type outcome struct {
	steps, evaluated int
	breaches         []breach
}

// checker compares one policy with the oracle.
type checker struct {
	oracle
	policy *engine.Policy
	name   string
}

// Check evaluates the policy of a bundle or Policy with that manifest in all states, on all CPUs.
func Check(ctx context.Context, policy *engine.Policy, m bundle.Manifest) Report {
	c := newChecker(policy, m)
	states := c.allStates()
	outcomes := make([]*outcome, len(states))
	workers := runtime.GOMAXPROCS(0)
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			// The engine keeps one view of the facts for each application, so each worker has its own.
			application := decision.ApplicationRef{Namespace: fmt.Sprint("check-", worker), Name: setName, Policy: c.name}
			for i := worker; i < len(states) && ctx.Err() == nil; i += workers {
				outcomes[i] = c.checkState(ctx, states[i], application)
			}
		})
	}
	running.Wait()
	return c.buildReport(states, outcomes)
}

func newChecker(policy *engine.Policy, m bundle.Manifest) checker {
	checks := checksOf(policy)
	option := func(check, name string) any {
		options, _ := checks[check].(map[string]any)
		return options[name]
	}
	o := oracle{
		system:        systemOf(m, option("guard", "data")),
		acceptsLoss:   option("guard", "accept_data_loss") == true || option("own", "cache") == true,
		acceptsOutage: option("restart", "outage") == "unavoidable",
	}
	return checker{oracle: o, policy: policy, name: m.Policy}
}

// checkState evaluates the steps that the oracle forbids. In a healthy state it also looks for a pod that may be evicted.
func (c checker) checkState(ctx context.Context, s state, application decision.ApplicationRef) *outcome {
	o := &outcome{}
	w := &fixture{system: c.system, state: s, application: application}
	var drains []step
	for _, st := range s.possibleSteps() {
		o.steps++
		if st.kind == drain {
			drains = append(drains, st)
		}
		rule := c.brokenBy(s, st)
		if rule == "" || slices.ContainsFunc(o.breaches, func(b breach) bool { return b.rule == rule }) {
			continue
		}
		o.evaluated++
		if c.policyApproves(ctx, w, st) {
			o.breaches = append(o.breaches, breach{rule, st})
		}
	}
	if !c.isHealthy(s) || c.unmodeled {
		return o
	}
	mayGo := func(st step) bool {
		o.evaluated++
		j := c.evaluateStep(ctx, w, st)
		// For an application that is too small to spare a pod, a final reason is acceptable: it names a way out.
		isFinal := len(s.members) <= 2 && slices.ContainsFunc(j.Reasons, func(r decision.Reason) bool { return r.Final })
		return j.Verdict == decision.Approve || isFinal
	}
	if !slices.ContainsFunc(drains, mayGo) && ctx.Err() == nil {
		o.breaches = append(o.breaches, breach{LetsOneGo, drains[len(drains)-1]})
	}
	return o
}

// policyApproves reports whether the policy approves the step. No cap applies.
func (c checker) policyApproves(ctx context.Context, w *fixture, st step) bool {
	q, snapshot := w.inputFor(st, c.policy)
	return c.policy.MayApprove(ctx, q, snapshot) && c.evaluateStep(ctx, w, st).Verdict == decision.Approve
}

func (c checker) evaluateStep(ctx context.Context, w *fixture, st step) decision.Judgement {
	q, snapshot := w.inputFor(st, c.policy)
	j, _ := judge.Answer(ctx, c.policy, q, snapshot, nil)
	return j
}

// buildReport sums up the outcomes. The states are sorted, so each finding has the smallest state that breaks its rule.
func (c checker) buildReport(states []state, outcomes []*outcome) Report {
	r := Report{AllStates: len(states)}
	for i, o := range outcomes {
		if o == nil {
			continue
		}
		r.States++
		r.Steps += o.steps
		r.Evaluated += o.evaluated
		for _, b := range o.breaches {
			at := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Rule == b.rule })
			if at < 0 {
				at = len(r.Findings)
				r.Findings = append(r.Findings, Finding{Rule: b.rule, Text: b.describeIn(states[i]), Test: c.testOf(states[i], b)})
			}
			r.Findings[at].Count++
		}
	}
	return r
}

func (b breach) describeIn(s state) string {
	if b.rule == LetsOneGo {
		return fmt.Sprintf("%s. The smallest such state: %s", b.rule, s)
	}
	return fmt.Sprintf("it approves %s, although %s. The smallest such state: %s", b.step, b.rule, s)
}
