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

// maxReads bounds what is shown of all rules of one explanation, in bytes. A gRPC client takes 4 MiB unless told otherwise.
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
	// Absent is why nothing was there, if a collector has said so.
	Absent string `json:"absent,omitempty"`
	// Collector is empty, and Age is 0, for a value that no collector gave.
	Collector string        `json:"collector"`
	Age       time.Duration `json:"age_ns"`
}

// elsewhere is a policy whose rules are in another process.
type elsewhere interface {
	Explain(context.Context, *decisionlog.Record, []decisionlog.Age) (Explanation, error)
}

// Recorded explains a record by one policy, which may be nil.
func Recorded(ctx context.Context, policy contract.Policy, r *decisionlog.Record, ages []decisionlog.Age) Explanation {
	e := explainer{ages: ages, left: maxReads, revision: cmp.Or(r.Revision(), r.Application.Policy)}
	if other, is := policy.(elsewhere); !is {
		e.replay, e.why = traceKept(ctx, policy, r)
	} else if out, err := other.Explain(ctx, r, ages); err == nil {
		return out
	} else {
		e.why = err.Error()
	}
	return e.explain(&r.Decision)
}

// traceKept asks again if it can. The text says why a rule may not be found.
func traceKept(ctx context.Context, inForce contract.Policy, r *decisionlog.Record) (*Replay, string) {
	if r.Question == nil {
		return nil, "the question is not kept"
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
	return replay, "the policy did not give this reason again in time"
}

// Explanation explains the new answer. Only after Trace.
func (r *Replay) Explanation() Explanation {
	e := explainer{replay: r, left: maxReads, revision: r.Revision(), why: "no rule gave the reason in these words"}
	return e.explain(&r.Decision)
}

type explainer struct {
	// replay is nil when the question cannot be asked again.
	replay *Replay
	ages   []decisionlog.Age
	left   int
	// revision and why stand for a rule that is not found.
	revision, why string
}

func (e *explainer) explain(d *decisionlog.Decision) Explanation {
	var out Explanation
	for _, r := range d.Reasons {
		out.Reasons = append(out.Reasons, e.reason(r))
	}
	for _, r := range d.Warnings {
		out.Warnings = append(out.Warnings, e.reason(r))
	}
	if len(d.Reasons) == 0 && e.replay != nil {
		for _, rule := range e.replay.Approving() {
			out.Approving = append(out.Approving, Reason{Place: rule.Place, Title: rule.Title, Description: rule.Description})
		}
	}
	return out
}

func (e *explainer) reason(r decisionlog.Reason) Reason {
	out := Reason{Code: r.Code, Message: r.Message}
	var rule engine.Rule
	found := false
	if e.replay != nil {
		rule, found = e.replay.Origin(r.Code, r.Message)
	}
	if !found && acmv1.ReasonCodeOf(r.Code) == acmv1.ReasonCode_REASON_CODE_UNSPECIFIED {
		out.Place, out.Description = e.revision, "The rule cannot be shown: "+e.why+"."
		return out
	}
	out.Place, out.Title, out.Description = rule.Place, rule.Title, rule.Description
	if !found {
		return out
	}
	for _, read := range e.replay.Reads(rule) {
		if e.left -= len(read.Path) + len(read.Value) + len(read.Absent); e.left < 0 {
			out.Read = append(out.Read, Read{Path: read.Path, Value: engine.TooLarge})
			break
		}
		from := sourceOf(read.Path, e.ages)
		read.Collector, read.Age = from.Collector, from.Age
		out.Read = append(out.Read, read)
	}
	return out
}
