// Package shadow asks candidate bundles what was decided, and tells where they would have decided otherwise. Nobody acts on
// what a candidate says, and nobody waits for it.
package shadow

import (
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/judge"
	"assent.dev/assent/acm/internal/process/await"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

const (
	// Delay is how long after a decision its question is asked again: the answer has left by then.
	Delay = 2 * time.Second
	// queueSize is how many questions may wait. They share the facts that they are about.
	queueSize = 1024
)

// Results of a comparison, as the metric names them.
const (
	Same      = "same"
	Different = "different"
	// Unknown: the candidate wants other collectors or groups than the bundle in force.
	Unknown = "unknown"
	// Dropped: too many questions were waiting.
	Dropped = "dropped"
)

// maxDisagreements of an application are kept for people to look at, and maxApplications have a record.
const (
	maxDisagreements = 20
	maxApplications  = 10_000
)

// Candidates are the bundles that do not decide.
type Candidates interface {
	contract.Policies
	Statuses() []bundle.Status
}

// Shadow is an contract.Log that compares. Safe for concurrent use.
type Shadow struct {
	candidates Candidates
	clock      clock.WithTicker
	log        logr.Logger
	queue      chan contract.Entry
	compared   *prometheus.CounterVec

	mu      sync.Mutex
	records map[decision.ApplicationRef]*acmv1.Candidate
}

// New makes a shadow of what is decided; Run compares.
func New(candidates Candidates, c clock.WithTicker, log logr.Logger) *Shadow {
	return &Shadow{
		candidates: candidates, clock: c, log: log, queue: make(chan contract.Entry, queueSize), records: map[decision.ApplicationRef]*acmv1.Candidate{},
		compared: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "assent_acm_shadow_decisions_total",
			Help: "Decisions that a candidate bundle was asked again, by policy and result: same, different, unknown (other collectors or groups), dropped.",
		}, []string{"policy", "result"}),
	}
}

// Decided takes note of a decision that a policy made; it never blocks.
func (s *Shadow) Decided(e contract.Entry) {
	if e.Question == nil || e.Preview || e.Manifest.Team != nil { // a candidate is for the bundle, and not for a Policy of its name
		return
	}
	candidate, missing := s.candidates.Policy(e.Application.Policy)
	if missing != nil {
		return
	}
	select {
	case s.queue <- e:
	default:
		s.note(e, candidate, Dropped, nil)
	}
}

// Run compares until ctx ends.
func (s *Shadow) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-s.queue:
			if left := Delay - s.clock.Since(e.Time); left > 0 && !await.Sleep(ctx, s.clock, left) {
				return nil
			}
			s.compare(ctx, e)
		}
	}
}

func (s *Shadow) compare(ctx context.Context, e contract.Entry) {
	candidate, missing := s.candidates.Policy(e.Application.Policy)
	if missing != nil {
		return
	}
	log := s.log.WithValues("policy", e.Application.Policy, "candidate", candidate.Revision(), "inForce", e.Decision.BundleRevision)
	if why := candidate.Manifest().Differs(e.Manifest); why != "" {
		log.V(1).Info("candidate cannot be compared", "why", why)
		s.note(e, candidate, Unknown, nil)
		return
	}
	var other decision.Decision
	other.Judgement, other.Parameters = judge.Again(ctx, candidate, e.Question, e.Facts, e.Decision.Reasons)
	did, would := decisionlog.DecisionOf(e.Decision), decisionlog.DecisionOf(other)
	if did.Summary() == would.Summary() {
		s.note(e, candidate, Same, nil)
		return
	}
	log.Info("candidate would have decided otherwise", "namespace", e.Application.Namespace, "application", e.Application.Name,
		"decision", e.Decision.ID, "operation", e.Decision.Operation, "pod", e.Decision.Pod, "did", did.Summary(), "would", would.Summary())
	s.note(e, candidate, Different, &acmv1.Disagreement{
		Time: timestamppb.New(e.Time), DecisionId: e.Decision.ID, Operation: e.Decision.Operation, Pod: e.Decision.Pod,
		Did: did.Summary(), Would: would.Summary(),
	})
}

// note counts a result, for the application and in the metric. The metric is the last to change: whoever sees a difference there
// finds it in the log and in the record.
func (s *Shadow) note(e contract.Entry, candidate contract.Policy, result string, d *acmv1.Disagreement) {
	defer s.compared.WithLabelValues(e.Application.Policy, result).Inc()
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.records[e.Application]
	if r == nil || r.BundleRevision != candidate.Revision() {
		if len(s.records) >= maxApplications {
			clear(s.records)
		}
		r = &acmv1.Candidate{BundleRevision: candidate.Revision()}
		s.records[e.Application] = r
	}
	switch result {
	case Same:
		r.Same++
	case Different:
		r.Different++
		r.Disagreements = append(r.Disagreements, d)
		r.Disagreements = r.Disagreements[max(0, len(r.Disagreements)-maxDisagreements):]
	case Unknown:
		r.Unknown++
	case Dropped:
		r.Dropped++
	}
}

// Candidate tells how a candidate did for an application; nil when there is none for its policy. A new revision begins to count anew.
func (s *Shadow) Candidate(a decision.ApplicationRef) *acmv1.Candidate {
	for _, c := range s.candidates.Statuses() {
		if c.Policy != a.Policy {
			continue
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		out := &acmv1.Candidate{BundleRevision: c.Revision}
		if r := s.records[a]; r != nil && r.BundleRevision == c.Revision {
			out = proto.CloneOf(r)
		}
		if len(c.Problems) > 0 {
			out.BundleError = c.Problems.Error()
		}
		return out
	}
	return nil
}

var infoDesc = prometheus.NewDesc("assent_acm_shadow_info", "1 for each candidate bundle, with its revision; 0 when its newest content was refused.", []string{"policy", "revision"}, nil)

// Describe lists the metrics.
func (s *Shadow) Describe(ch chan<- *prometheus.Desc) {
	s.compared.Describe(ch)
	ch <- infoDesc
}

// Collect gives the counts and the candidates.
func (s *Shadow) Collect(ch chan<- prometheus.Metric) {
	s.compared.Collect(ch)
	for _, c := range s.candidates.Statuses() {
		taken := 1.0
		if len(c.Problems) > 0 {
			taken = 0
		}
		ch <- prometheus.MustNewConstMetric(infoDesc, prometheus.GaugeValue, taken, c.Policy, c.Revision)
	}
}
