package judge

import (
	"context"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Bound is a bundle with what the platform and a team's Policy put around it.
type Bound struct {
	contract.Policy
	// Floor may deny or defer whatever the bundle says; nil without one.
	Floor contract.Policy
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
func (b Bound) Manifest() contract.Manifest {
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

// Failing is a policy that answers everything with one fault. Mode Observe records that, and still asks the floor.
type Failing struct {
	Fault *decision.SystemError
	Wants contract.Manifest
}

// Revision is the fault's code.
func (f Failing) Revision() string { return f.Fault.Code }

// Manifest is what it wants.
func (f Failing) Manifest() contract.Manifest { return f.Wants }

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
