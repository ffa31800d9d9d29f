package certificate

import (
	"bytes"
	"slices"
	"time"
)

// phase is how far a change of the CAs has come.
type phase int

const (
	// announcing: the new CAs are trusted beside the old ones, and everybody keeps the certificate in use.
	announcing phase = iota
	// switching: certificates of the new CAs replace the others. The old CAs stay trusted.
	switching
	// settled: only the Secret's CAs are trusted.
	settled
)

// phaseLength lets a change reach everybody. Another replica reads the Secret within a minute. A kubelet updates the ACM's
// files within its syncFrequency, one minute by default, plus the delay of its cache.
const phaseLength = 5 * time.Minute

// rotation follows the CAs in the Secret. Each replica has its own. A new replica begins with announcing, since it cannot know
// what the others still serve.
type rotation struct {
	// current is the Secret's ca.crt. previous are the CAs that it replaced, while this replica may still serve under them.
	current, previous []byte
	phase             phase
	// since is when the phase's CAs were first written everywhere; zero until then.
	since time.Time
}

// advancePhase restarts the rotation if the Secret's CAs have changed. Otherwise it advances by at most one phase.
func (r *rotation) advancePhase(cas []byte, now time.Time) {
	switch {
	case !bytes.Equal(cas, r.current):
		*r = rotation{current: cas, previous: mergeBundles(now, r.current, r.previous)}
	case r.since.IsZero(), now.Sub(r.since) < phaseLength:
	case r.phase == announcing:
		*r = rotation{current: r.current, phase: switching}
	case r.phase == switching:
		*r = rotation{current: r.current, phase: settled}
	}
}

// startPhaseTimer records when the phase's CAs were first written everywhere.
func (r *rotation) startPhaseTimer(now time.Time) {
	if r.since.IsZero() {
		r.since = now
	}
}

// bundleFor returns the CA bundle to write to a place that currently contains have.
func (r *rotation) bundleFor(have []byte, now time.Time) []byte {
	if r.phase == settled {
		return r.current
	}
	return mergeBundles(now, r.current, have, r.previous)
}

// mergeBundles appends to the first bundle the unexpired certificates of the others that it lacks.
func mergeBundles(now time.Time, first []byte, others ...[]byte) []byte {
	joined := slices.Clone(first)
	have := parseUnexpired(first, now)
	for _, other := range others {
		for _, c := range parseUnexpired(other, now) {
			if slices.ContainsFunc(have, c.Equal) {
				continue
			}
			if len(joined) > 0 && !bytes.HasSuffix(joined, []byte("\n")) {
				joined = append(joined, '\n')
			}
			joined = append(joined, encodeCertificates(c)...)
			have = append(have, c)
		}
	}
	return joined
}
