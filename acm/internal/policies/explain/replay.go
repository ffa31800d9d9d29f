// Package explain asks a policy a recorded question again, and finds the rule behind each reason and what that rule read.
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

// NotKnown is why a recorded question cannot be answered.
type NotKnown string

// Error gives the cause.
func (n NotKnown) Error() string { return "not known: " + string(n) }

// Replay is a recorded question that was asked again.
type Replay struct {
	*engine.Recorded
	// Decision is the new answer. It means nothing unless Known is nil.
	Decision decisionlog.Decision
	record   *decisionlog.Record
	// collectors have raw facts in the record; nil until they are needed.
	collectors []string
}

// Again asks a policy the record's question, with the policy's own thresholds. The ACM's own recorded reasons still apply.
func Again(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (*Replay, error) {
	recorded, err := recordedPolicy(p, r)
	if err != nil {
		return nil, err
	}
	return answer(ctx, recorded, r), nil
}

// Trace is Again, and notes where each answer comes from. That costs several times as much.
func Trace(ctx context.Context, p *engine.Policy, r *decisionlog.Record) (*Replay, error) {
	recorded, err := recordedPolicy(p, r)
	if err != nil {
		return nil, err
	}
	recorded.Follow()
	return answer(ctx, recorded, r), nil
}

// recordedPolicy is the policy with the facts of a record.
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

func answer(ctx context.Context, p *engine.Recorded, r *decisionlog.Record) *Replay {
	var said []decision.Reason
	for _, reason := range r.Decision.Reasons {
		said = append(said, decision.Reason{Code: reason.Code, Message: reason.Message, Details: reason.Details})
	}
	d := decision.Decision{ID: r.ID, BundleRevision: p.Revision(), FactsVersion: r.Decision.FactsVersion, Step: decision.Step{
		Operation: r.Decision.Operation, Type: r.Decision.Type, Stage: r.Decision.Stage, Set: r.Decision.Set, Pod: r.Decision.Pod,
	}}
	d.Judgement, d.Parameters = judge.Again(ctx, p, r.Question, nil, said)
	return &Replay{Recorded: p, Decision: decisionlog.DecisionOf(d), record: r}
}

// Known is nil when the record holds every fact that the rules read, and else NotKnown.
func (r *Replay) Known() error {
	if missing := r.Missing(); len(missing) > 0 {
		return NotKnown(missingText(missing, r.record))
	}
	return nil
}

// Checks are the library's checks that were on and can object, with their thresholds.
func (r *Replay) Checks() map[string]any {
	q := r.record.Question
	checks := maps.Clone(r.Options(q.OptionsKey()).Checks)
	maps.DeleteFunc(checks, func(name string, options any) bool {
		return options == false || q.Disabled[name] != nil || !r.Objects(name)
	})
	return checks
}

// missingText tells which facts a record lacks, and why if it says so.
func missingText(missing []string, r *decisionlog.Record) string {
	const most = 3
	text := "rules read facts that the record does not hold: " + strings.Join(missing[:min(most, len(missing))], ", ")
	if len(missing) > most {
		text += fmt.Sprintf(" and %d more", len(missing)-most)
	}
	for _, f := range r.Facts {
		if f.Omitted != "" && slices.Contains(missing, f.Path) {
			return text + map[string]string{decisionlog.OmittedSize: " (too large)", decisionlog.OmittedMask: " (masked)"}[f.Omitted]
		}
	}
	return text
}
