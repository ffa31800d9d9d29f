package collect

import (
	"time"

	"assent.dev/assent/proto/quota"
)

const (
	// costly is how many bytes the replies of a collection may take before a pause follows. Large replies cost CPU that all teams share.
	costly = 16 << 20
	// bytesPerPause is how many of them cost a second of that pause. So the longest leaves facts younger than the shipped bundles ask.
	bytesPerPause = 128 << 20
)

// Pauses follow costly collections. Those of one namespace add up: a team can have any number of applications.
// The zero value is ready, and safe for concurrent use.
type Pauses struct{ ends quota.Table[time.Time] }

// after is how long to pause after a collection whose replies took so many bytes.
func (p *Pauses) after(namespace string, bytes int, now time.Time) (pause time.Duration) {
	if bytes <= costly {
		return 0
	}
	p.ends.Update(namespace, now, func(end *time.Time) {
		pause = max(end.Sub(now), 0) + time.Duration(bytes)*time.Second/bytesPerPause
		*end = now.Add(pause)
	})
	return pause
}
