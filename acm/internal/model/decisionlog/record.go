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

// Record is one line of the log. Its input and facts are enough to evaluate the decision again.
// The JSON keys are those of OPA's decision log where that has one, so that tools for OPA's logs can read this one.
type Record struct {
	ID          string      `json:"decision_id"`
	Time        time.Time   `json:"timestamp"`
	Application Application `json:"labels"`
	// Bundles has the evaluated revision under the policy's name. It is absent if no bundle was evaluated.
	Bundles  map[string]Bundle `json:"bundles,omitempty"`
	Session  string            `json:"session,omitempty"`
	Request  uint64            `json:"request,omitempty"`
	Preview  bool              `json:"preview,omitempty"`
	Decision Decision          `json:"result"`
	// Metrics are absent if the policy was not evaluated.
	Metrics *Metrics `json:"metrics,omitempty"`
	// Contract is the version of the policy contract that the input and the facts follow.
	// It is absent without an input, and in the logs of older ACMs.
	Contract string `json:"contract,omitempty"`
	// Input is the policy's input. It is absent if the ACM decided without evaluating the policy.
	Input *decision.Question `json:"input,omitempty"`
	// RawInput is Input as it was written, in which an absent key differs from false. Only Read sets it.
	RawInput json.RawMessage `json:"-"`
	// Collected is what the bundle's manifest collected. It is absent without an input, and in the logs of ACMs that recorded no facts.
	Collected *Collected `json:"collected,omitempty"`
	// Facts are what the policy read below data.facts, each path once, and the causes of absent facts.
	Facts []Fact `json:"facts,omitempty"`
	// FactsLost counts the reads beyond contract.MaxReads.
	FactsLost int `json:"facts_lost,omitempty"`
	// Forced is the override that granted the step, if any. Decision is then the result without the override.
	Forced *Forced `json:"forced,omitempty"`
}

// Revision returns the revision of the evaluated bundle, or "" if there was none.
func (r *Record) Revision() string { return r.Bundles[r.Application.Policy].Revision }

// Bundle is an entry of Record.Bundles.
type Bundle struct {
	Revision string `json:"revision"`
}

// BundlesOf returns Record.Bundles for a policy's revision, or nil without a revision.
func BundlesOf(policy, revision string) map[string]Bundle {
	if revision == "" {
		return nil
	}
	return map[string]Bundle{policy: {revision}}
}

// Metrics are times in nanoseconds.
type Metrics struct {
	// Evaluation is the time for evaluating the Rego alone.
	Evaluation int64 `json:"timer_rego_query_eval_ns"`
}

// Collected is the part of a manifest on which a policy's input depends.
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

// Application identifies the application that a decision is about.
type Application struct {
	Cluster   string `json:"cluster,omitempty"`
	Namespace string `json:"namespace"`
	Name      string `json:"application"`
	Policy    string `json:"policy"`
}

// Decision is the result for one step. Durations are seconds.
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

// Summary returns the verdict with its reason codes or its parameters. Decisions with the same summary count as the same.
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

// Reason is one reason or warning of a decision.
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

// RecordOf returns the line for an entry, without the facts that the mask covers and with about maxFactBytes of the others.
func RecordOf(e contract.Entry, mask Mask, maxFactBytes int) Record {
	a := e.Application
	var forced *Forced
	if f := e.Forced; f != nil {
		forced = &Forced{By: f.By, Why: f.Why, Until: f.Until.UTC()}
	}
	r := Record{
		ID: e.Decision.ID, Time: e.Time.UTC(), Bundles: BundlesOf(a.Policy, e.Decision.BundleRevision),
		Application: Application{Cluster: a.Cluster, Namespace: a.Namespace, Name: a.Name, Policy: a.Policy},
		Session:     e.Session, Request: e.Request, Preview: e.Preview,
		Decision: DecisionOf(e.Decision), Input: e.Question, Forced: forced,
	}
	if e.Took > 0 {
		r.Metrics = &Metrics{Evaluation: e.Took.Nanoseconds()}
	}
	if e.Question != nil {
		r.Contract = policies.ContractVersion
	}
	if e.Question != nil && e.Reads != nil {
		r.Collected = &Collected{Collectors: slices.Sorted(maps.Keys(e.Manifest.Collectors)), Groups: e.Manifest.Groups}
		r.Facts = FactsOf(e, mask, maxFactBytes)
		r.FactsLost = e.Reads.Lost
	}
	return r
}

// DecisionOf returns a decision in the form of the log.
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
