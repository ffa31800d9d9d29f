// Package lag measures "caught up" in time: a member has reached the position that its leader had some seconds ago.
// A limit in bytes or entries would be too tight under heavy writes, and too loose on a quiet database.
package lag

import (
	"slices"
	"time"
)

// DefaultWindow is how far behind a member may be, unless the manifest sets max_lag_seconds.
const DefaultWindow = 3 * time.Second

// Meter remembers the positions of leaders from one collection to the next. P is a position in the system's own form.
// The zero value uses DefaultWindow. It is not safe for concurrent use.
type Meter[P any] struct {
	Window time.Duration

	now time.Time
	// last has the logs of the previous collection, and current those of this one.
	last, current map[string]*history[P]
	// warmingUp is true if this collection could not judge a member, and wasWarmingUp if the previous one could not.
	warmingUp, wasWarmingUp bool
}

// history has a log's positions, oldest first. They have been taken without a gap from the time since on.
type history[P any] struct {
	samples []sample[P]
	since   time.Time
}

type sample[P any] struct {
	at       time.Time
	position P
}

// Begin starts a collection.
func (m *Meter[P]) Begin(now time.Time) {
	if m.Window == 0 {
		m.Window = DefaultWindow
	}
	m.now = now
	m.last = m.current
	m.current = map[string]*history[P]{}
	m.wasWarmingUp = m.warmingUp
	m.warmingUp = false
}

// Goal records a leader's position, and returns the one that its members must have reached. log names what the positions count in.
// Only the first position of a log in one collection is recorded.
func (m *Meter[P]) Goal(log string, position P) Goal[P] {
	if m.current[log] == nil {
		h := m.usableHistory(m.last[log])
		h.samples = append(h.samples, sample[P]{m.now, position})
		m.current[log] = h
	}
	h := m.current[log]
	return Goal[P]{Position: h.samples[0].position, meter: m, isFinal: m.now.Sub(h.since) >= m.Window}
}

// usableHistory returns the samples of the previous collections that are recent enough. before may be nil.
func (m *Meter[P]) usableHistory(before *history[P]) *history[P] {
	if before == nil || !before.samples[len(before.samples)-1].at.Before(m.now) { // the clock may have been set back
		return &history[P]{since: m.now}
	}
	oldest := slices.IndexFunc(before.samples, func(s sample[P]) bool { return m.now.Sub(s.at) <= m.Window })
	switch {
	case oldest >= 0:
		return &history[P]{samples: before.samples[oldest:], since: before.since}
	case m.wasWarmingUp:
		// This collection has followed as soon as it could. No closer sample will ever be had.
		return &history[P]{samples: before.samples[len(before.samples)-1:], since: before.since}
	}
	return &history[P]{since: m.now}
}

// WarmingUp returns the value for facts.Facts.WarmingUp of this collection.
func (m *Meter[P]) WarmingUp() bool { return m.warmingUp }

// Goal is the oldest position of a leader within the window.
type Goal[P any] struct {
	Position P

	meter *Meter[P]
	// isFinal is false while the leader has been watched for less than the window.
	isFinal bool
}

// CaughtUp judges a member. reached is whether it has the goal's position. If it has not, and the leader has not been watched for a whole
// window, nobody can tell yet. The meter is then warming up, and the result is the guess, which only a single collection shows.
func (g Goal[P]) CaughtUp(reached, guess bool) bool {
	if reached {
		return true
	}
	g.NoteMiss()
	return !g.isFinal && guess
}

// NoteMiss records that some member has not reached the goal.
func (g Goal[P]) NoteMiss() {
	if !g.isFinal {
		g.meter.warmingUp = true
	}
}
