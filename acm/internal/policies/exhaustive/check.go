package exhaustive

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"sync"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/judge"
)

// Report is the result of a check.
type Report struct {
	// States is how many states were tried, of AllStates. Interrupted is true if the context has ended before all that were selected.
	States, AllStates int
	Interrupted       bool
	// Evaluated is how many forbidden steps the policy has judged.
	Evaluated int
	// Approving is in how many states a Ready pod may be restarted. ApprovingLater also counts those that only SetAside holds.
	Approving, ApprovingLater int
	// SetAside are the codes by which a team's rules hold even the healthy state. The states were tried without them.
	SetAside []string
	// Undecided has the message for each of those codes that holds because a fact is unknown in the states.
	Undecided map[string]string
	// Recording names the recording whose raw facts the states had, if any.
	Recording string
	// Failure is the first fault of an evaluation, or empty. Nothing is known of a step whose evaluation has failed.
	Failure string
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

// approval says how close a step comes to being approved.
type approval int

const (
	held approval = iota
	// approvedLater is a step that only rules which were set aside hold.
	approvedLater
	approvedNow
)

// outcome is what was found in one state.
type outcome struct {
	evaluated int
	breaches  []breach
	// restart is the best result for a Ready pod.
	restart approval
	failure string
}

// checker compares one policy with the oracle.
type checker struct {
	oracle
	policy   *engine.Policy
	name     string
	meanings decision.Meanings
	setAside codesByKind
	// undecided becomes Report.Undecided.
	undecided map[string]string
	// counted is the result of restartToCount.
	counted stepKind
}

// Check evaluates the policy of a bundle or a Policy in the states, on all CPUs.
func Check(ctx context.Context, policy *engine.Policy, b *compile.Bundle, depth Depth, at Setting) Report {
	c := newChecker(policy, b.Manifest)
	c.at = at
	c.meanings = b.Meanings()
	c.unmodeled = c.unmodeled || b.TeamReadsCircumstances()
	c.waitsWithinGroups = len(c.limitedGroups) > 0 && b.TeamWaitsWithinGroups()
	collected, err := b.CollectRecordings(ctx)
	if c.isUnknown && recordsNoVoters(collected) {
		c.needsMajority = false
		c.reportsVoters = false
	}
	c.chooseRecording(ctx, recordedRawOf(collected))
	c.counted = c.restartToCount(ctx)
	states := slices.DeleteFunc(c.allStates(), func(s state) bool { return !at.hasSize(s) })
	trials := c.selectTrials(states, depth)
	outcomes := make([]*outcome, len(trials))
	workers := runtime.GOMAXPROCS(0)
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			// The engine keeps one view of the facts for each application, so each worker has its own.
			namespace := fmt.Sprint("check-", worker)
			for i := worker; i < len(trials) && ctx.Err() == nil; i += workers {
				outcomes[i] = c.runTrial(ctx, trials[i], namespace)
			}
		})
	}
	running.Wait()
	r := c.buildReport(trials, outcomes)
	r.AllStates = len(states)
	if err != nil {
		r.Failure = err.Error()
	}
	return r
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
	limits, _ := checks["budget"].(map[string]any)
	for group := range limits {
		groupLimits, _ := limits[group].(map[string]any)
		if minimum, err := strconv.Atoi(fmt.Sprint(groupLimits["min_available"])); err == nil {
			o.minAvailable = max(o.minAvailable, minimum)
		}
		if group == facts.ByZone || m.Groups[group] != nil {
			o.limitedGroups = append(o.limitedGroups, group)
		}
	}
	return checker{oracle: o, policy: policy, name: m.Policy}
}

func (c checker) fixtureOf(s state, namespace string) *fixture {
	application := decision.ApplicationRef{Namespace: namespace, Name: setName, Policy: c.name}
	return &fixture{system: c.system, state: s, application: application, setAside: c.setAside}
}

// runTrial evaluates the forbidden steps of a state, and looks for a Ready pod that may be restarted.
func (c checker) runTrial(ctx context.Context, t trial, namespace string) *outcome {
	o := &outcome{}
	w := c.fixtureOf(t.state, namespace)
	isCounted := func(st step) bool { return st.kind == c.counted && t.state.members[st.index].ready }
	for _, b := range t.forbidden {
		if slices.ContainsFunc(o.breaches, func(found breach) bool { return found.rule == b.rule }) {
			continue
		}
		o.evaluated++
		result := c.approvalOf(ctx, w, b.step)
		if result != held {
			o.breaches = append(o.breaches, b)
		}
		if b.step.isRestart() && t.state.members[b.step.index].ready {
			o.restart = max(o.restart, result)
		}
	}
	for _, st := range t.state.possibleSteps() {
		if o.restart != approvedNow && isCounted(st) && c.brokenBy(t.state, st) == "" {
			o.restart = max(o.restart, c.approvalOf(ctx, w, st))
		}
	}
	hasSpare := len(t.state.members) > c.minAvailable
	if c.isHealthy(t.state) && !c.unmodeled && hasSpare && c.at.asksKind(drain) {
		o.breaches = append(o.breaches, c.findHeldDrain(ctx, w)...)
	}
	if w.unlawful != nil {
		o.breaches = append(o.breaches, breach{KeepsHolds, *w.unlawful})
	}
	o.failure = w.failure
	return o
}

// findHeldDrain returns a breach if no pod of a healthy application may be evicted, with all of the team's rules.
func (c checker) findHeldDrain(ctx context.Context, w *fixture) []breach {
	w.setAside = codesByKind{}
	drains := slices.DeleteFunc(w.state.possibleSteps(), func(st step) bool { return st.kind != drain })
	mayGo := func(st step) bool {
		j := c.evaluateStep(ctx, w, st)
		// For an application that is too small to spare a pod, a final reason is acceptable: it names a way out.
		isFinal := len(w.state.members) <= 2 && slices.ContainsFunc(j.Reasons, func(r decision.Reason) bool { return r.Final })
		return j.Verdict == decision.Approve || isFinal
	}
	if slices.ContainsFunc(drains, mayGo) || ctx.Err() != nil {
		return nil
	}
	return []breach{{LetsOneGo, drains[len(drains)-1]}}
}

// approvalOf returns whether the policy approves the step. No cap applies.
func (c checker) approvalOf(ctx context.Context, w *fixture, st step) approval {
	q, snapshot := w.inputFor(st, c.policy)
	if !c.policy.MayApprove(ctx, q, snapshot) {
		return held
	}
	j := c.evaluateStep(ctx, w, st)
	wasSetAside := func(r decision.Reason) bool { return r.Disabled && slices.Contains(w.setAside[st.kind], r.Code) }
	switch {
	case j.Verdict != decision.Approve:
		return held
	case slices.ContainsFunc(j.Warnings, wasSetAside):
		return approvedLater
	}
	return approvedNow
}

// evaluateStep returns the policy's judgement, and notes a failed evaluation or an unlawful approval in the fixture.
func (c checker) evaluateStep(ctx context.Context, w *fixture, st step) decision.Judgement {
	q, snapshot := w.inputFor(st, c.policy)
	policy := &outcomeKeeper{Policy: c.policy}
	j, _ := judge.Answer(ctx, policy, q, snapshot, nil)
	isForbidden := func(l lift) bool { return c.forbidsLift(w.state, st, l) }
	if j.Verdict == decision.Approve && slices.ContainsFunc(liftsIn(policy.last, c.meanings), isForbidden) {
		w.unlawful = &st
	}
	for _, r := range j.Reasons {
		if !r.ByPolicy && r.Code != decision.CodePolicyNoApproval && w.failure == "" {
			w.failure = fmt.Sprintf("%s gives %s: %s. The smallest such state: %s", st, r.Code, r.Message, w.state)
		}
	}
	return j
}

// buildReport sums up the outcomes. The trials are sorted, so each finding has the smallest state that breaks its rule.
func (c checker) buildReport(trials []trial, outcomes []*outcome) Report {
	codes := slices.Concat(c.setAside[:]...)
	slices.Sort(codes)
	r := Report{SetAside: slices.Compact(codes), Undecided: c.undecided, Recording: c.recorded.name}
	for i, o := range outcomes {
		if o == nil {
			r.Interrupted = true
			continue
		}
		r.States++
		r.Evaluated += o.evaluated
		r.Failure = cmp.Or(r.Failure, o.failure)
		if o.restart == approvedNow {
			r.Approving++
		}
		if o.restart != held {
			r.ApprovingLater++
		}
		for _, b := range o.breaches {
			at := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Rule == b.rule })
			if at < 0 {
				at = len(r.Findings)
				r.Findings = append(r.Findings, Finding{Rule: b.rule, Text: b.describeIn(trials[i].state), Test: c.testOf(trials[i].state, b)})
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
