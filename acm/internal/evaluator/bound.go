package evaluator

import (
	"context"

	"assent.dev/assent/acm/internal/credentials"
	"assent.dev/assent/acm/internal/decision"
	"assent.dev/assent/acm/internal/facts"
)

// Bound is a bundle with what the platform and a team's Policy put around it.
type Bound struct {
	Policy
	// Floor may deny or defer whatever the bundle says; nil without one.
	Floor Policy
	// Observe: the bundle holds nothing.
	Observe bool
	// Team is nil for a bundle of the cluster that says nothing of connections.
	Team credentials.Team
	// Actions is nil unless one takes parameters from the facts.
	Actions Actions
}

// Actions are those that a Policy declares.
type Actions interface {
	// FactsOf gives paths below data.facts.raw, by the name of the parameter that each becomes.
	FactsOf(need string) map[string]string
}

// Revision changes with the floor and the mode too, so that parked denials are looked at again.
func (b Bound) Revision() string {
	revision := b.Policy.Revision()
	if b.Observe {
		revision += "+observe"
	}
	if b.Floor != nil {
		revision += "+" + b.Floor.Revision()
	}
	return revision
}

// Manifest is the bundle's, with the team.
func (b Bound) Manifest() Manifest {
	m := b.Policy.Manifest()
	m.Team = b.Team
	return m
}

// Parameters are none in mode Observe: they would change the pod.
func (b Bound) Parameters(ctx context.Context, q *decision.Question, s *facts.Snapshot) (any, *decision.SystemError) {
	if b.Observe {
		return nil, nil
	}
	return b.Policy.Parameters(ctx, q, s)
}

// judge is what a policy says, in its mode and above the floor.
func judge(ctx context.Context, p Policy, q *decision.Question, s *facts.Snapshot) decision.Judgement {
	j := decision.Combine(q.GiveWay(p.Evaluate(ctx, q, s)), q.Disabled)
	q.MarkFinal(j.Reasons)
	b, _ := p.(Bound)
	if b.Actions != nil && s != nil {
		j = j.WithFacts(b.Actions.FactsOf, q.Operation.Pod, s)
	}
	if j = j.WithRefusedLogin(q, s); b.Observe {
		j = j.Observed()
	}
	if b.Floor == nil {
		return j
	}
	// With its own thresholds: those of a team could list the floor's codes as ignored.
	own := *q
	own.Take(b.Floor.Options(q.OptionsKey()))
	said := b.Floor.Evaluate(ctx, &own, s)
	said.Approve = true // a floor only objects
	return j.Above(decision.Combine(own.GiveWay(said), own.Disabled))
}

// Failing is a policy that answers everything with one fault. Mode Observe records that, and still asks the floor.
type Failing struct {
	Fault *decision.SystemError
	Wants Manifest
}

// Revision is the fault's code.
func (f Failing) Revision() string { return f.Fault.Code }

// Manifest is what it wants.
func (f Failing) Manifest() Manifest { return f.Wants }

// Options are none.
func (Failing) Options(decision.OptionsKey) *decision.Options { return nil }

// Evaluate gives the fault.
func (f Failing) Evaluate(context.Context, *decision.Question, *facts.Snapshot) decision.Outcome {
	return decision.Outcome{Err: f.Fault}
}

// Parameters are none.
func (Failing) Parameters(context.Context, *decision.Question, *facts.Snapshot) (any, *decision.SystemError) {
	return nil, nil
}

// despite gives the policy that answers though facts are at fault, or nil. Only mode Observe goes on, and it too waits for facts
// that are on their way, and for those about pods, which the floor reads.
func (b *batch) despite(fault *decision.SystemError) Policy {
	bound, _ := b.policy.(Bound)
	collector, _ := fault.Details["collector"].(string)
	if !bound.Observe || fault.Code == decision.CodeFactsBehind || b.snapshot.Collectors()[collector] == nil ||
		b.fresh.fault(facts.Kubernetes, b.snapshot, true) != nil {
		return nil
	}
	bound.Policy = Failing{Fault: fault, Wants: bound.Policy.Manifest()}
	return bound
}

// Follow makes the collectors those of the policy as it is now, or stops them if it is gone. So a Policy's credentials and
// addresses end with the Policy, and not with the next request.
func (ev *Evaluator) Follow(name string) {
	ev.turn <- struct{}{}
	defer func() { <-ev.turn }()
	manifest := Manifest{Groups: ev.collected.Groups}
	if policy, fault := ev.Policies.Policy(name); fault == nil {
		manifest = policy.Manifest()
	}
	ev.collect(manifest)
}
