package collect

import (
	"maps"
	"sync"
	"time"
)

const (
	// costly is how many bytes the replies of a collection may take before a pause follows. Large replies cost CPU that all teams share.
	costly = 16 << 20
	// bytesPerPause is how many of them cost a second of that pause. So the longest leaves facts younger than the shipped bundles ask.
	bytesPerPause = 128 << 20
)

// Pauses follow costly collections. Those of one namespace add up: a team can have any number of applications.
// The zero value is ready, and safe for concurrent use.
type Pauses struct {
	mu   sync.Mutex
	ends map[string]time.Time
}

// after is how long to pause after a collection whose replies took so many bytes.
func (p *Pauses) after(namespace string, bytes int, now time.Time) time.Duration {
	if bytes <= costly {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ends == nil {
		p.ends = map[string]time.Time{}
	}
	maps.DeleteFunc(p.ends, func(_ string, end time.Time) bool { return !end.After(now) })
	pause := max(p.ends[namespace].Sub(now), 0) + time.Duration(bytes)*time.Second/bytesPerPause
	p.ends[namespace] = now.Add(pause)
	return pause
}
