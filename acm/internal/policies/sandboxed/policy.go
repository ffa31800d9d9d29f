// Package sandboxed takes bundles through the load gate in child processes. The Rego of a team's Policy is also evaluated only there.
package sandboxed

import (
	"context"
	"encoding/json"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/policies/gate"
	"assent.dev/assent/acm/internal/process/sandbox"
)

// Policy is a team's policy whose rules run in a sandbox. Safe for concurrent use.
type Policy struct {
	engine.Outline
	namespace     string
	source        source
	hasParameters bool
}

// Load takes a namespace's content through the gate, and also returns how much CPU time that took. cpuLimit bounds one evaluation. An
// error that is a Problems refuses the content.
func Load(ctx context.Context, namespace string, c *bundle.Content, cpuLimit time.Duration) (*gate.Loaded, time.Duration, error) {
	p := &Policy{namespace: namespace, source: source{Content: c, EvaluationCPU: cpuLimit}}
	raw, cpu, err := sandbox.Alone(ctx, sandbox.Job{Handler: gateHandler, Request: p.source})
	v, err := verdictOf(c, raw, err)
	if err != nil {
		return nil, cpu, err
	}
	b, err := compile.Uncompiled(c)
	if err != nil {
		return nil, cpu, err
	}
	b.Revision = v.Revision
	b.Warnings = v.Warnings
	p.hasParameters = v.HasParameters
	p.Outline, err = engine.NewOutline(b)
	return &gate.Loaded{Bundle: b, Policy: p, Tests: v.Tests, Content: c, Lookups: v.Lookups}, cpu, err
}

// runJob sends one request to the sandbox, and answers its queries. read may be nil for a job that reads no facts.
func (p *Policy) runJob(ctx context.Context, r request, read engine.Reader) (out reply, _ error) {
	r.Digest = p.source.Content.Digest
	// It is encoded here, since the job may outlast this call.
	encoded, err := json.Marshal(r)
	if err != nil {
		return out, err
	}
	answer := func(raw json.RawMessage) (any, error) {
		var q parentQuery
		if err := json.Unmarshal(raw, &q); err != nil || q.Source {
			return p.source, err
		}
		value, err := read(q.Path)
		return fact{value}, err
	}
	raw, err := sandbox.Run(ctx, p.namespace, sandbox.Job{Handler: rulesHandler, CodeID: r.Digest, Request: json.RawMessage(encoded), Answer: answer})
	if err == nil {
		err = json.Unmarshal(raw, &out)
	}
	return out, err
}

// Compile compiles the rules in the sandbox now, so that the next evaluation does not wait for that.
func (p *Policy) Compile(ctx context.Context) error {
	_, err := p.runJob(ctx, request{}, nil)
	return err
}

// evaluateInSandbox evaluates the outputs, or the parameters, and adds the facts that were read to those of ctx. A failure is returned as
// Outcome.Err.
func (p *Policy) evaluateInSandbox(ctx context.Context, q *decision.Question, s *facts.Snapshot, parameters bool) reply {
	reads := &contract.Reads{}
	bare := *q
	bare.Options = nil // the sandbox has them
	out, err := p.runJob(ctx, request{Input: &bare, Parameters: parameters}, p.Lend(q, s, reads))
	all := contract.ReadsOf(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		out.Outcome.Err = &decision.SystemError{Code: decision.CodePolicyTimeout, Message: "no answer in time: the rules are being compiled, or the machine is busy"}
	case err != nil:
		out.Outcome.Err = &decision.SystemError{Code: decision.CodePolicyError, Message: err.Error()}
	case all != nil:
		all.List = append(all.List, reads.List...)
		all.Lost = all.Lost + reads.Lost
	}
	return out
}

// Evaluate evaluates the rules in the sandbox.
func (p *Policy) Evaluate(ctx context.Context, q *decision.Question, s *facts.Snapshot) decision.Outcome {
	return p.evaluateInSandbox(ctx, q, s, false).Outcome
}

// Parameters evaluates the parameters of an approval, or returns nil if the rules have none.
func (p *Policy) Parameters(ctx context.Context, q *decision.Question, s *facts.Snapshot) (any, *decision.SystemError) {
	if !p.hasParameters {
		return nil, nil
	}
	out := p.evaluateInSandbox(ctx, q, s, true)
	return out.Parameters, out.Outcome.Err
}

// Explain finds the rules behind a recorded decision.
func (p *Policy) Explain(ctx context.Context, r *decisionlog.Record, ages []decisionlog.Age) (explain.Explanation, error) {
	out, err := p.runJob(ctx, request{Record: r, Ages: ages}, nil)
	return out.Explanation, err
}
