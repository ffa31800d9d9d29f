package decisionlog

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/policies"
)

// Record is one line of the log. Question and Facts are enough to evaluate again. Where OPA's own decision log has a word for
// something, it is called the same here, so that what reads such logs can read this one.
type Record struct {
	ID          string      `json:"decision_id"`
	Time        time.Time   `json:"timestamp"`
	Application Application `json:"labels"`
	// Bundles has the revision that was asked, under the policy's name; absent when there was none.
	Bundles map[string]Bundle `json:"bundles,omitempty"`
	Session string            `json:"session,omitempty"`
	Request uint64            `json:"request,omitempty"`
	// Epoch is always 0. It stays for programs that read the log.
	Epoch    int64    `json:"epoch"`
	Preview  bool     `json:"preview,omitempty"`
	Decision Decision `json:"result"`
	// Metrics are absent when the policy was not asked.
	Metrics *Metrics `json:"metrics,omitempty"`
	// Contract is the version of the policy contract that Question and Facts keep to; absent without a question, and before
	// it was recorded.
	Contract string             `json:"contract,omitempty"`
	Question *decision.Question `json:"input,omitempty"`
	// Asked is Question as it was written, which tells what is absent from what is false; only Read fills it.
	Asked json.RawMessage `json:"-"`
	// Collected is what the bundle's manifest had collected; absent without a question, and before Facts were recorded.
	Collected *Collected `json:"collected,omitempty"`
	// Facts is what the policy looked at below data.facts, each path once, and the causes of absent facts.
	Facts []Fact `json:"facts,omitempty"`
	// FactsLost counts what it looked at beyond contract.MaxReads.
	FactsLost int `json:"facts_lost,omitempty"`
	// Forced: a person's override granted the step; Decision is what was said without the override.
	Forced *Forced `json:"forced,omitempty"`
}

// Revision is that of the bundle that was asked; empty when there was none.
func (r *Record) Revision() string { return r.Bundles[r.Application.Policy].Revision }

// Bundle is what is told of one.
type Bundle struct {
	Revision string `json:"revision"`
}

// BundlesOf is the form in which a record names the revision of its policy's bundle.
func BundlesOf(policy, revision string) map[string]Bundle {
	if revision == "" {
		return nil
	}
	return map[string]Bundle{policy: {revision}}
}

// Metrics are times in nanoseconds.
type Metrics struct {
	// Evaluation is the policy's alone.
	Evaluation int64 `json:"timer_rego_query_eval_ns"`
}

// Collected is the part of a manifest on which a question depends.
type Collected struct {
	Collectors []string            `json:"collectors"`
	Groups     map[string][]string `json:"groups,omitempty"`
}

// Forced is an override that grants a step without an approval.
type Forced struct {
	By    string    `json:"by"`
	Why   string    `json:"why"`
	Until time.Time `json:"until"`
}

// Application identifies whom it is about.
type Application struct {
	Cluster   string `json:"cluster,omitempty"`
	Namespace string `json:"namespace"`
	Name      string `json:"application"`
	Policy    string `json:"policy"`
}

// Decision is the answer to one step. Durations are seconds.
type Decision struct {
	Operation           string            `json:"operation"`
	Type                decision.Type     `json:"type"`
	Stage               decision.Stage    `json:"stage"`
	Set                 string            `json:"set"`
	Pod                 string            `json:"pod"`
	Verdict             decision.Verdict  `json:"verdict"`
	Reasons             []Reason          `json:"reasons,omitempty"`
	Warnings            []Reason          `json:"warnings,omitempty"`
	Needs               []Need            `json:"needs,omitempty"`
	Parameters          map[string]string `json:"parameters,omitempty"`
	FactsVersion        string            `json:"facts_version,omitempty"`
	FactsAgeSeconds     float64           `json:"facts_age_seconds,omitempty"`
	ExpiresAfterSeconds float64           `json:"expires_after_seconds,omitempty"`
	RetryAfterSeconds   float64           `json:"retry_after_seconds,omitempty"`
}

// Summary is what counts as the same decision: the verdict with its codes, or with its parameters.
func (d *Decision) Summary() string {
	parts := []string{}
	for _, r := range d.Reasons {
		parts = append(parts, r.Code)
	}
	for k, v := range d.Parameters {
		parts = append(parts, k+"="+v)
	}
	slices.Sort(parts)
	return strings.TrimSpace(string(d.Verdict) + " " + strings.Join(slices.Compact(parts), ", "))
}

// Reason is one argument.
type Reason struct {
	Code              string         `json:"code"`
	Message           string         `json:"message"`
	Details           map[string]any `json:"details,omitempty"`
	RetryAfterSeconds float64        `json:"retry_after_seconds,omitempty"`
	Disabled          bool           `json:"disabled,omitempty"`
}

// Need is an action that would make the step safe.
type Need struct {
	Action     string         `json:"action"`
	Subject    string         `json:"subject"`
	Parameters map[string]any `json:"parameters,omitempty"`
	ByACM      bool           `json:"by_acm,omitempty"`
	Undo       bool           `json:"undo,omitempty"`
}

// RecordOf gives the line of an entry, without the facts that the mask covers and with about most bytes of the others.
func RecordOf(e contract.Entry, mask Mask, most int) Record {
	a := e.Application
	var forced *Forced
	if f := e.Forced; f != nil {
		forced = &Forced{By: f.By, Why: f.Why, Until: f.Until.UTC()}
	}
	r := Record{
		ID: e.Decision.ID, Time: e.Time.UTC(), Bundles: BundlesOf(a.Policy, e.Decision.BundleRevision), Application: Application{Cluster: a.Cluster, Namespace: a.Namespace, Name: a.Name, Policy: a.Policy},
		Session: e.Session, Request: e.Request, Preview: e.Preview,
		Decision: DecisionOf(e.Decision), Question: e.Question, Forced: forced,
	}
	if e.Took > 0 {
		r.Metrics = &Metrics{Evaluation: e.Took.Nanoseconds()}
	}
	if e.Question != nil {
		r.Contract = policies.ContractVersion
	}
	if e.Question != nil && e.Reads != nil {
		r.Collected = &Collected{Collectors: slices.Sorted(maps.Keys(e.Manifest.Collectors)), Groups: e.Manifest.Groups}
		r.Facts, r.FactsLost = FactsOf(e, mask, most), e.Reads.Lost
	}
	return r
}

// DecisionOf gives the written form of a decision.
func DecisionOf(d decision.Decision) Decision {
	r := Decision{
		Operation: d.Operation, Type: d.Type, Stage: d.Stage, Set: d.Set, Pod: d.Pod, Verdict: d.Verdict,
		Reasons: reasonsOf(d.Reasons), Warnings: reasonsOf(d.Warnings), Parameters: d.Parameters,
		FactsVersion: d.FactsVersion, FactsAgeSeconds: d.FactsAge.Seconds(),
		ExpiresAfterSeconds: d.ExpiresAfter.Seconds(), RetryAfterSeconds: d.RetryAfter.Seconds(),
	}
	for _, n := range d.Needs {
		r.Needs = append(r.Needs, Need(n))
	}
	return r
}

func reasonsOf(reasons []decision.Reason) []Reason {
	var out []Reason
	for _, r := range reasons {
		out = append(out, Reason{Code: r.Code, Message: r.Message, Details: r.Details, RetryAfterSeconds: r.RetryAfter.Seconds(), Disabled: r.Disabled})
	}
	return out
}
