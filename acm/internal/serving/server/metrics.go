package server

import (
	"github.com/prometheus/client_golang/prometheus"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

// metrics count the decisions, and report the age and health of their facts.
type metrics struct {
	server      *Server
	decisions   *prometheus.CounterVec
	reasons     *prometheus.CounterVec
	disabled    *prometheus.CounterVec
	evaluations *prometheus.HistogramVec
	requests    *prometheus.HistogramVec
	labels      *labels
}

var (
	askedDesc = prometheus.NewDesc("assent_acm_last_evaluate_age_seconds", "Seconds since the operator last asked. Previews do not count.", []string{"cluster", "namespace", "application"}, nil)
	factsDesc = prometheus.NewDesc("assent_acm_facts_age_seconds", "Seconds since the collection of the newest facts began.", []string{"cluster", "namespace", "application", "collector"}, nil)
	okDesc    = prometheus.NewDesc("assent_acm_collector_ok", "1 when the collector's last attempt succeeded.", []string{"cluster", "namespace", "application", "collector"}, nil)
)

func newMetrics(s *Server) *metrics {
	return &metrics{
		server: s, labels: newLabels(),
		decisions: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "assent_acm_decisions_total", Help: "Decisions by policy, operation type and verdict."}, []string{"policy", "type", "verdict"}),
		reasons: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "assent_acm_reasons_total", Help: "Reasons given for defers and denies. Policies and codes beyond a limit count as _other."}, []string{"policy", "code"}),
		disabled: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "assent_acm_disabled_reasons_total", Help: "Reasons that would have stopped a step, had nobody disabled them, by policy and code."}, []string{"policy", "code"}),
		evaluations: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "assent_acm_evaluation_seconds", Help: "Time one policy evaluation took.",
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1}}, []string{"policy"}),
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "assent_acm_request_seconds", Help: "Time one request took, by method and gRPC code.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2}}, []string{"method", "code"}),
	}
}

// Decided counts an entry.
func (m *metrics) Decided(e contract.Entry) {
	if e.Preview {
		return
	}
	policy := m.labels.policyLabel(e, m.server.Resolve(e.Application.Namespace, e.Application.Policy))
	m.decisions.WithLabelValues(policy, string(e.Decision.Type), string(e.Decision.Verdict)).Inc()
	for _, r := range e.Decision.Reasons {
		m.reasons.WithLabelValues(policy, m.labels.codeLabel(policy, r.Code)).Inc()
	}
	for _, r := range e.Decision.Warnings {
		if r.Disabled {
			m.disabled.WithLabelValues(policy, m.labels.codeLabel(policy, r.Code)).Inc()
		}
	}
	if e.Question != nil {
		m.evaluations.WithLabelValues(policy).Observe(e.Took.Seconds())
	}
}

// Describe lists the metrics.
func (m *metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, c := range []prometheus.Collector{m.decisions, m.reasons, m.disabled, m.evaluations, m.requests} {
		c.Describe(ch)
	}
	for _, d := range []*prometheus.Desc{askedDesc, factsDesc, okDesc} {
		ch <- d
	}
}

// Collect sends the counters, and the applications' current status.
func (m *metrics) Collect(ch chan<- prometheus.Metric) {
	for _, c := range []prometheus.Collector{m.decisions, m.reasons, m.disabled, m.evaluations, m.requests} {
		c.Collect(ch)
	}
	now := m.server.o.Clock.Now()
	for k, a := range m.server.applicationsSnapshot() {
		gauge := func(d *prometheus.Desc, v float64, more ...string) {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, append([]string{k.cluster, k.namespace, k.name}, more...)...)
		}
		_, lastRequest := a.refAndLastRequest()
		if !lastRequest.IsZero() {
			gauge(askedDesc, now.Sub(lastRequest).Seconds())
		}
		for name, c := range a.facts.Snapshot().Collectors() {
			ok, _ := c.Status()
			gauge(okDesc, boolToFloat(ok), name)
			if c.AsOf > 0 {
				gauge(factsDesc, decision.Unix(now)-c.AsOf, name)
			}
		}
	}
}

func boolToFloat(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
