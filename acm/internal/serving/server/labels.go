package server

import (
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
)

const (
	// maxLabelValues limits the codes of each policy in metrics, and the names of policies that have no bundle in force. A series is never
	// removed, and a team chooses these texts.
	maxLabelValues = 200
	// otherLabel stands for all further values. No policy or code can have this name.
	otherLabel = "_other"
)

// labels are the values that metrics have used. Safe for concurrent use.
type labels struct {
	mu       sync.Mutex
	policies labelValues
	codes    map[string]labelValues
}

type labelValues map[string]bool

// addOrOther adds the value and returns it. It returns otherLabel for a new value once there are maxLabelValues.
func (v labelValues) addOrOther(value string) string {
	if !v[value] && len(v) >= maxLabelValues {
		return otherLabel
	}
	v[value] = true
	return value
}

func newLabels() *labels { return &labels{policies: labelValues{}, codes: map[string]labelValues{}} }

// policyLabel returns the value of the label policy. All Policies of a namespace share one value, because a team may use any number of
// names. key is the result of Server.Resolve.
func (l *labels) policyLabel(e contract.Entry, key string) string {
	if key != e.Application.Policy || e.Manifest.Team != nil {
		return e.Application.Namespace + "/*"
	}
	if e.Decision.BundleRevision != "" {
		return e.Application.Policy
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.policies.addOrOther(e.Application.Policy)
}

// codeLabel returns the value of the label code: the code, or otherLabel if the policy has used too many.
func (l *labels) codeLabel(policy, code string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.codes[policy] == nil {
		l.codes[policy] = labelValues{}
	}
	return l.codes[policy].addOrOther(code)
}
