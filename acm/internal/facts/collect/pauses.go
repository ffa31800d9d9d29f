package collect

import (
	"time"

	"assent.dev/assent/proto/quota"
)

const (
	// costly is how many bytes the replies of a collection may take before a pause follows. Large replies cost CPU that all teams share.
	costly = 16 << 20
	// bytesPerPause is how many bytes of replies cost one second of pause.
	// Even the longest pause leaves the facts younger than the shipped bundles require.
	bytesPerPause = 128 << 20
)

// Pauses computes the pauses after costly collections.
// The pauses of one namespace add up, since a team can have any number of applications.
// The zero value is ready, and safe for concurrent use.
type Pauses struct{ ends quota.Table[time.Time] }

// reservePause returns how long to pause after a collection with replies of that size, and adds that to the namespace's pauses.
func (p *Pauses) reservePause(namespace string, bytes int, now time.Time) (pause time.Duration) {
	if bytes <= costly {
		return 0
	}
	p.ends.Update(namespace, now, func(end *time.Time) {
		pause = max(end.Sub(now), 0) + time.Duration(bytes)*time.Second/bytesPerPause
		*end = now.Add(pause)
	})
	return pause
}
