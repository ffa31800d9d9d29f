package session

import (
	"time"

	"k8s.io/utils/clock"
)

// Session is one leadership term. Immutable once it is in use.
type Session struct {
	// ID is unique for ever. Every grant of this term has it.
	ID string
	// Term grows with every term of the same operator.
	Term int64
	// Inherited is for how long all previous leaders had handed over, or acted only while Leads was true, when this term began.
	Inherited time.Duration
	// Leads reports whether it is certain that no other process leads by now. No request, grant or approved act is sent without it.
	Leads func() bool

	began time.Time
	clock clock.PassiveClock
}

// New begins a term now.
func New(id string, term int64, c clock.PassiveClock) *Session {
	return &Session{ID: id, Term: term, Leads: func() bool { return true }, began: c.Now(), clock: c}
}

// Age returns the time since the term began, on the monotonic clock.
func (s *Session) Age() time.Duration { return s.clock.Now().Sub(s.began) }
