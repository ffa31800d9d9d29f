// Package explain evaluates a policy again on a recorded input, and finds the rule behind each reason and what that rule read.
// The commands explain and replay, the call Explain and the console all use it.
package explain

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/judge"
)

// NotKnown is why a recorded input cannot be decided again.
type NotKnown string

// Error returns the cause.
func (n NotKnown) Error() string { return "not known: " + string(n) }

// Replay is a recorded input that was evaluated again.
type Replay struct {
	*engine.Recorded
	// Decision is the new decision. It is meaningless unless Known returns nil.
	Decision decisionlog.Decision
	record   *decisionlog.Record
	// collectors have raw facts in the record; nil until they are needed.
	collectors []string
}

// Again evaluates a policy on the record's input, with the policy's own thresholds. The ACM's own recorded reasons still apply.
func Again(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (*Replay, error) {
	recorded, err := recordedPolicy(p, r)
	if err != nil {
		return nil, err
	}
	return replayRecord(ctx, recorded, r), nil
}

// Trace is Again, and also records which rule each reason comes from. That costs several times as much.
func Trace(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (*Replay, error) {
	recorded, err := recordedPolicy(p, r)
	if err != nil {
		return nil, err
	}
	recorded.EnableTrace()
	return replayRecord(ctx, recorded, r), nil
}

// recordedPolicy returns the policy with the facts of a record.
func recordedPolicy(p *engine.Policy, r *decisionlog.Record) (*engine.Recorded, error) {
	var known []engine.Fact
	for _, f := range r.Facts {
		if f.Omitted != "" {
			continue
		}
		fact := engine.Fact{Path: contract.PathOf(f.Path), Absent: f.Value == nil}
		if !fact.Absent {
			// Ids may have more digits than a float64.
			exact := json.NewDecoder(bytes.NewReader(f.Value))
			exact.UseNumber()
			if err := exact.Decode(&fact.Value); err != nil {
				return nil, fmt.Errorf("reading the fact %s: %w", f.Path, err)
			}
		}
		known = append(known, fact)
	}
	return p.Recorded(known)
}

// replayRecord decides the record's step again.
func replayRecord(ctx context.Context, p *engine.Recorded, r *decisionlog.Record) *Replay {
	var recorded []decision.Reason
	for _, reason := range r.Decision.Reasons {
		recorded = append(recorded, decision.Reason{Code: reason.Code, Message: reason.Message, Details: reason.Details})
	}
	d := decision.Decision{ID: r.ID, BundleRevision: p.Revision(), FactsVersion: r.Decision.FactsVersion, Step: decision.Step{
		Operation: r.Decision.Operation, Type: r.Decision.Type, Stage: r.Decision.Stage, Set: r.Decision.Set, Pod: r.Decision.Pod,
	}}
	d.Judgement, d.Parameters = judge.Again(ctx, p, r.Input, nil, recorded)
	return &Replay{Recorded: p, Decision: decisionlog.DecisionOf(d), record: r}
}

// Known returns nil if the record holds every fact that the rules read, and else a NotKnown.
func (r *Replay) Known() error {
	if missing := r.Missing(); len(missing) > 0 {
		return NotKnown(missingText(missing, r.record))
	}
	return nil
}

// Checks returns the library's checks that were enabled and can object, with their thresholds.
func (r *Replay) Checks() map[string]any {
	q := r.record.Input
	checks := maps.Clone(r.Options(q.OptionsKey()).Checks)
	maps.DeleteFunc(checks, func(name string, options any) bool {
		return options == false || q.Disabled[name] != nil || !r.Objects(name)
	})
	return checks
}

// missingText returns a message with the facts that a record lacks, and why if the record has that.
func missingText(missing []string, r *decisionlog.Record) string {
	const maxListed = 3
	text := "rules read facts that the record does not hold: " + strings.Join(missing[:min(maxListed, len(missing))], ", ")
	if len(missing) > maxListed {
		text += fmt.Sprintf(" and %d more", len(missing)-maxListed)
	}
	for _, f := range r.Facts {
		if f.Omitted == "" || !slices.Contains(missing, f.Path) {
			continue
		}
		switch f.Omitted {
		case decisionlog.OmittedSize:
			return text + " (too large)"
		case decisionlog.OmittedMask:
			return text + " (masked)"
		}
		return text
	}
	return text
}
