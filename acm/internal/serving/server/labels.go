package server

import (
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
)

const (
	// maxLabelValues bounds the codes of each policy in metrics, and the names of policies that have no bundle in force. A series
	// stays for ever, and a team chooses these texts.
	maxLabelValues = 200
	// otherLabel stands for all further values. No policy or code can be called so.
	otherLabel = "_other"
)

// labels are the values that metrics have used. Safe for concurrent use.
type labels struct {
	mu       sync.Mutex
	policies values
	codes    map[string]values
}

type values map[string]bool

func (v values) admit(value string) string {
	if !v[value] && len(v) >= maxLabelValues {
		return otherLabel
	}
	v[value] = true
	return value
}

func newLabels() *labels { return &labels{policies: values{}, codes: map[string]values{}} }

// policy is one value for all Policies of a namespace, whose team may use any number of names. The key is Server.Resolve's.
func (l *labels) policy(e contract.Entry, key string) string {
	if key != e.Application.Policy || e.Manifest.Team != nil {
		return e.Application.Namespace + "/*"
	}
	if e.Decision.BundleRevision != "" {
		return e.Application.Policy
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.policies.admit(e.Application.Policy)
}

func (l *labels) code(policy, code string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.codes[policy] == nil {
		l.codes[policy] = values{}
	}
	return l.codes[policy].admit(code)
}
