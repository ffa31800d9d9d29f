package metrics

import (
	"fmt"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/util/sets"
)

// InstanceKey is what live instances of Operations are counted by.
type InstanceKey struct {
	Type  string
	State string
}

// Metrics are the operator's own. Safe for concurrent use.
type Metrics struct {
	decisions   *prometheus.CounterVec
	instances   *prometheus.GaugeVec
	grants      *prometheus.CounterVec
	acts        *prometheus.CounterVec
	writes      *prometheus.CounterVec
	requests    *prometheus.HistogramVec
	up          *prometheus.GaugeVec
	unavailable *prometheus.GaugeVec
	overrides   *prometheus.GaugeVec
	leading     prometheus.Gauge
	guardsEnded *prometheus.CounterVec
	blocked     *prometheus.CounterVec
	forced      *prometheus.CounterVec

	codes codes

	mu            sync.Mutex
	byApplication map[string]map[InstanceKey]int
}

// New creates the metrics and registers them; with a nil registerer they are only counted. It returns an error if one of the names
// is taken.
func New(reg prometheus.Registerer) (*Metrics, error) {
	m := &Metrics{
		decisions:   newCounter("decisions_total", "Answers of ACMs that changed an instance's verdict or reason code. After 200 distinct codes, further ones count as other.", "verdict", "code"),
		instances:   newGauge("instances", "Instances of live Operations.", "type", "state"),
		grants:      newCounter("grants_total", "Approvals recorded in StatefulPods.", "type", "stage"),
		acts:        newCounter("acts_total", "API calls to change a Pod or PVC. The outcome is done, refused or unknown.", "verb", "outcome"),
		writes:      newCounter("api_writes_total", "Writes sent to the API server.", "kind", "verb"),
		requests:    newHistogram("acm_request_seconds", "Duration of Evaluate calls. The outcome is answered, timeout, unavailable, refused or malformed.", "acm", "outcome"),
		up:          newGauge("acm_up", "1 if the last Evaluate call to the ACM was answered.", "acm"),
		unavailable: newGauge("unavailable_pods", "Desired pods of a set that are not available.", "namespace", "set"),
		overrides:   newGauge("override_active", "1 while a break-glass override for the set is in force.", "namespace", "set"),
		leading: prometheus.NewGauge(prometheus.GaugeOpts{
			Namespace: "assent", Subsystem: "operator", Name: "leading", Help: "1 while this replica is the leader.",
		}),
		guardsEnded:   newCounter("guards_ended_total", "GuardEnded events. The cause is guard (no policy now), held (another policy or ACM while a step was held) or policy (while none was).", "cause"),
		blocked:       newCounter("node_blocked_seconds_total", "Seconds for which the set has kept a node from becoming empty, summed over nodes. Waiting for a node's turn does not count.", "namespace", "set", "reason"),
		forced:        newCounter("pods_taken_by_force_total", "Pods that went without an approval, while they waited to leave their node.", "namespace", "set"),
		byApplication: map[string]map[InstanceKey]int{},
	}
	for _, cause := range []string{causeGuard, causeHeld, causePolicy} { // increase() misses a series' first value
		m.guardsEnded.WithLabelValues(cause)
	}
	if reg == nil {
		return m, nil
	}
	for _, c := range []prometheus.Collector{m.decisions, m.instances, m.grants, m.acts, m.writes, m.requests, m.up, m.unavailable, m.overrides, m.leading, m.guardsEnded, m.blocked, m.forced} {
		if err := reg.Register(c); err != nil {
			return nil, fmt.Errorf("registering a metric: %w", err)
		}
	}
	return m, nil
}

// Decision counts a changed verdict ("approve", "defer", "deny") and its first reason code.
func (m *Metrics) Decision(verdict, code string) {
	m.decisions.WithLabelValues(verdict, m.codes.labelValue(code)).Inc()
}

// Instances records how many live instances an application ("namespace/name") has; an empty count forgets it.
func (m *Metrics) Instances(application string, count map[InstanceKey]int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changed := sets.KeySet(m.byApplication[application]).Union(sets.KeySet(count))
	if len(count) == 0 {
		delete(m.byApplication, application)
	} else {
		m.byApplication[application] = count
	}
	for k := range changed {
		total := 0
		for _, c := range m.byApplication {
			total += c[k]
		}
		m.instances.WithLabelValues(k.Type, k.State).Set(float64(total))
	}
}

// Grant counts an approval that was recorded.
func (m *Metrics) Grant(operationType, stage string) {
	m.grants.WithLabelValues(operationType, stage).Inc()
}

// Act counts a call that changes a Pod or PVC; outcome is "done", "refused" or "unknown".
func (m *Metrics) Act(verb, outcome string) { m.acts.WithLabelValues(verb, outcome).Inc() }

// Write counts one write sent to the API server.
func (m *Metrics) Write(kind, verb string) { m.writes.WithLabelValues(kind, verb).Inc() }

// Request records an Evaluate call: seconds it took, and "answered", "timeout" or "unavailable".
func (m *Metrics) Request(acm, outcome string, seconds float64) {
	m.requests.WithLabelValues(acm, outcome).Observe(seconds)
	m.up.WithLabelValues(acm).Set(boolToFloat(outcome == "answered"))
}

// Unavailable records how many wanted pods of a set are not available.
func (m *Metrics) Unavailable(namespace, set string, pods int) {
	m.unavailable.WithLabelValues(namespace, set).Set(float64(pods))
}

// Override records whether the set has an override in force. Sets without one have no series.
func (m *Metrics) Override(namespace, set string, active bool) {
	if active {
		m.overrides.WithLabelValues(namespace, set).Set(1)
	} else {
		m.overrides.DeleteLabelValues(namespace, set)
	}
}

// ForgetSet drops the metrics of a set that is gone.
func (m *Metrics) ForgetSet(namespace, set string) {
	m.unavailable.DeleteLabelValues(namespace, set)
	m.overrides.DeleteLabelValues(namespace, set)
	m.forced.DeleteLabelValues(namespace, set)
	m.blocked.DeletePartialMatch(prometheus.Labels{"namespace": namespace, "set": set})
}

// Blocked counts time for which a set has held one node.
func (m *Metrics) Blocked(namespace, set, code string, seconds float64) {
	m.blocked.WithLabelValues(namespace, set, m.codes.labelValue(code)).Add(max(0, seconds))
	m.forced.WithLabelValues(namespace, set) // increase() misses a series' first value
}

// TakenByForce counts a pod that went while it was held.
func (m *Metrics) TakenByForce(namespace, set string) { m.forced.WithLabelValues(namespace, set).Inc() }

// Causes of guards_ended_total.
const (
	causeGuard  = "guard"
	causeHeld   = "held"
	causePolicy = "policy"
)

// GuardEnded counts a workload whose pods have left their guard or their application.
func (m *Metrics) GuardEnded() { m.guardsEnded.WithLabelValues(causeGuard).Inc() }

// PolicyChanged counts a set with another policy or ACM, by whether the former one held a step.
func (m *Metrics) PolicyChanged(held bool) {
	cause := causePolicy
	if held {
		cause = causeHeld
	}
	m.guardsEnded.WithLabelValues(cause).Inc()
}

// Leading records whether this process leads.
func (m *Metrics) Leading(yes bool) { m.leading.Set(boolToFloat(yes)) }

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func newCounter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: "assent", Subsystem: "operator", Name: name, Help: help}, labels)
}

func newGauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: "assent", Subsystem: "operator", Name: name, Help: help}, labels)
}

func newHistogram(name, help string, labels ...string) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: "assent", Subsystem: "operator", Name: name, Help: help,
		Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2, 4},
	}, labels)
}
