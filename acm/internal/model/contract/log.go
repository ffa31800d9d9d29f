package contract

import (
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Log takes decisions. It must not block.
type Log interface {
	Decided(Entry)
}

// Entry is one decision with what it was made from.
type Entry struct {
	Time        time.Time
	Application decision.ApplicationRef
	Session     string
	Request     uint64
	// Epoch is always 0, as in the protocol for an ACM without a Lease. It stays for released users of inprocess.Entry.
	Epoch int64
	// Key is that of the instance that was decided; empty for a forced step.
	Key string
	// Question is nil when the system decided without asking the policy.
	Question *decision.Question
	// Reads are the facts that the policy looked at beside the question, and Manifest is what it had collected; for
	// a decision without a question both are empty.
	Reads    *Reads
	Manifest Manifest
	// Facts are what the policy was shown; nil for a decision without a question.
	Facts    *facts.Snapshot
	Decision decision.Decision
	// Took is how long the evaluation took; 0 without one.
	Took time.Duration
	// Preview: nothing was reserved.
	Preview bool
	// Forced is a person's override by which the step was granted whatever Decision says; nil without one.
	Forced *decision.Forced
}
