package explain

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/engine"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// maxReads bounds what is shown of all rules of one explanation, in bytes. A gRPC client accepts 4 MiB by default.
const maxReads = 1 << 20

// Explanation has the rules behind a decision.
type Explanation struct {
	Reasons  []Reason `json:"reasons"`
	Warnings []Reason `json:"warnings"`
	// Approving are the rules that approved. They have no code and no message.
	Approving []Reason `json:"approving"`
}

// Reason is a reason with the rule that gave it.
type Reason struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	// Place is file:line, and empty for a reason of the ACM itself. For a rule that is not found again it is the bundle's
	// revision, and Description says why.
	Place       string `json:"place"`
	Title       string `json:"title"`
	Description string `json:"description"`
	Read        []Read `json:"read"`
}

// Read is one value that a rule read.
type Read struct {
	Path string `json:"path"`
	// Value is JSON; empty when nothing was there.
	Value string `json:"value"`
	// Absent is why nothing was there, if a collector has reported a cause.
	Absent string `json:"absent,omitempty"`
	// Collector is empty, and Age is 0, for a value that no collector gave.
	Collector string        `json:"collector"`
	Age       time.Duration `json:"age_ns"`
}

// remotePolicy is a policy whose rules run in another process.
type remotePolicy interface {
	Explain(context.Context, *decisionlog.Record, []decisionlog.Age) (Explanation, error)
}

// Recorded explains a record with one policy, which may be nil.
func Recorded(ctx context.Context, policy contract.Policy, r *decisionlog.Record, ages []decisionlog.Age) Explanation {
	e := explainer{ages: ages, left: maxReads, revision: cmp.Or(r.Revision(), r.Application.Policy)}
	remote, isRemote := policy.(remotePolicy)
	if !isRemote {
		e.replay, e.why = traceIfPossible(ctx, policy, r)
		return e.explainDecision(&r.Decision)
	}
	out, err := remote.Explain(ctx, r, ages)
	if err == nil {
		return out
	}
	e.why = err.Error()
	return e.explainDecision(&r.Decision)
}

// traceIfPossible replays a record with a trace, or returns nil if it cannot. The text is why a reason's rule may not be found.
func traceIfPossible(ctx context.Context, inForce contract.Policy, r *decisionlog.Record) (*Replay, string) {
	if r.Input == nil {
		return nil, "the input of the decision is not kept"
	}
	policy, ok := inForce.(*engine.Policy)
	if !ok {
		return nil, "the bundle is no longer in force"
	}
	replay, err := Trace(ctx, policy, r)
	switch {
	case err != nil:
		return nil, err.Error()
	case !strings.Contains(r.Revision(), policy.Revision()):
		return replay, fmt.Sprintf("the bundle has changed since, and %s does not give this reason", policy.Revision())
	case replay.Known() != nil:
		return replay, missingText(replay.Missing(), r)
	}
	return replay, "evaluating the policy again did not give this reason in time"
}

// Explanation explains the replay's own decision. The replay must come from Trace.
func (r *Replay) Explanation() Explanation {
	e := explainer{replay: r, left: maxReads, revision: r.Revision(), why: "no rule gave the reason in these words"}
	return e.explainDecision(&r.Decision)
}

type explainer struct {
	// replay is nil if the input cannot be evaluated again.
	replay *Replay
	ages   []decisionlog.Age
	left   int
	// revision and why are shown in place of a rule that is not found.
	revision, why string
}

// explainDecision returns the rule of each reason and warning. For a decision without reasons it adds the rules that approved.
func (e *explainer) explainDecision(d *decisionlog.Decision) Explanation {
	var out Explanation
	for _, r := range d.Reasons {
		out.Reasons = append(out.Reasons, e.explainReason(r))
	}
	for _, r := range d.Warnings {
		out.Warnings = append(out.Warnings, e.explainReason(r))
	}
	if len(d.Reasons) == 0 && e.replay != nil {
		for _, rule := range e.replay.Approving() {
			out.Approving = append(out.Approving, Reason{Place: rule.Place, Title: rule.Title, Description: rule.Description})
		}
	}
	return out
}

// explainReason returns a reason with its rule, and with as many of the rule's reads as e.left allows.
func (e *explainer) explainReason(r decisionlog.Reason) Reason {
	out := Reason{Code: r.Code, Message: r.Message}
	var rule engine.Rule
	found := false
	if e.replay != nil {
		rule, found = e.replay.Origin(r.Code, r.Message)
	}
	if !found && acmv1.ReasonCodeOf(r.Code) == acmv1.ReasonCode_REASON_CODE_UNSPECIFIED {
		out.Place = e.revision
		out.Description = "The rule cannot be shown: " + e.why + "."
		return out
	}
	out.Place = rule.Place
	out.Title = rule.Title
	out.Description = rule.Description
	if !found {
		return out
	}
	for _, read := range e.replay.Reads(rule) {
		e.left -= len(read.Path) + len(read.Value) + len(read.Absent)
		if e.left < 0 {
			out.Read = append(out.Read, Read{Path: read.Path, Value: engine.TooLarge})
			break
		}
		from := sourceOf(read.Path, e.ages)
		read.Collector = from.Collector
		read.Age = from.Age
		out.Read = append(out.Read, read)
	}
	return out
}
