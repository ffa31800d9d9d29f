package contract

import (
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Log receives every decision. Decided must not block.
type Log interface {
	Decided(Entry)
}

// Entry is one decision, with the input and the facts that it is based on.
type Entry struct {
	Time        time.Time
	Application decision.ApplicationRef
	Session     string
	Request     uint64
	// Key is the Key of the decided instance. It is empty for a forced step.
	Key string
	// Question is the policy's input. It is nil if the ACM decided without evaluating the policy.
	Question *decision.Question
	// Reads are the facts that the policy read, and Manifest is what its bundle collects. Both are empty if Question is nil.
	Reads    *Reads
	Manifest Manifest
	// Facts is the snapshot that the policy was evaluated on. It is nil if Question is nil.
	Facts    *facts.Snapshot
	Decision decision.Decision
	// Took is how long the evaluation took; 0 without one.
	Took time.Duration
	// Preview is true for a preview, which reserves nothing.
	Preview bool
	// Forced is the override that granted the step regardless of Decision, or nil.
	Forced *decision.Forced
}
