package upgrade

import (
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Counts are what the observer saw.
type Counts struct {
	// Stopped is how many members went down.
	Stopped int
	// Shortages is how often an application began to have more members down than it can spare.
	Shortages int
	// ShortFor is the total length of the shortages that have ended.
	ShortFor time.Duration
}

// observer knows which members are up, and counts shortages. It knows nothing of Assent or PDBs.
type observer struct {
	mu     sync.Mutex
	apps   map[string]*health
	counts Counts
}

type health struct {
	application
	up, stopped map[types.UID]bool
	// shortSince is zero outside a shortage. An application's first start is no shortage.
	shortSince time.Time
}

func (h *health) short() bool { return h.Replicas-len(h.up) > h.MaxUnavailable }

func newObserver(apps []application) *observer {
	o := &observer{apps: map[string]*health{}}
	for _, app := range apps {
		o.apps[app.Name] = &health{application: app, up: map[types.UID]bool{}, stopped: map[types.UID]bool{}}
	}
	return o
}

// caughtUp counts a member as up, unless it has stopped meanwhile.
func (o *observer) caughtUp(app string, pod types.UID, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.apps[app]
	if h.stopped[pod] {
		return
	}
	h.up[pod] = true
	if !h.shortSince.IsZero() && !h.short() {
		o.counts.ShortFor += now.Sub(h.shortSince)
		h.shortSince = time.Time{}
	}
}

// stop counts a member as down for good.
func (o *observer) stop(app string, pod types.UID, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.apps[app]
	if h.stopped[pod] {
		return
	}
	h.stopped[pod] = true
	delete(h.up, pod)
	o.counts.Stopped++
	if h.shortSince.IsZero() && h.short() {
		o.counts.Shortages++
		h.shortSince = now
	}
}

func (o *observer) isUp(app string, pod types.UID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.apps[app].up[pod]
}

// incomplete names an application that has a member down, if there is one.
func (o *observer) incomplete() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	for name, h := range o.apps {
		if len(h.up) < h.Replicas {
			return name
		}
	}
	return ""
}

func (o *observer) result() Counts {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.counts
}
