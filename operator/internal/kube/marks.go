package kube

import (
	"slices"
	"sync"
	"time"
)

// MarksLast is how long Marks keeps an entry.
const MarksLast = 3 * time.Second

// Marks prove how new the cache of Pods is, without a request. A call that was sent at some time returned a resourceVersion.
// A watch delivers in order, so a cache that shows this version has every change from before that time. Safe for concurrent use.
type Marks struct {
	mu   sync.Mutex
	list []mark
}

type mark struct {
	sent    time.Time
	version uint64
}

// Note records the resourceVersion of a changed Pod, or of a live list of Pods, and the time before the call.
func (m *Marks) Note(sent time.Time, resourceVersion string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for len(m.list) > 0 && sent.Sub(m.list[0].sent) > MarksLast {
		m.list = m.list[1:]
	}
	if v := parseResourceVersion(resourceVersion); v > 0 {
		m.list = append(m.list, mark{sent, v})
	}
}

// Prove reports whether a cache that shows the resourceVersion newest has every change of a Pod from before since.
func (m *Marks) Prove(newest uint64, since time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(m.list, func(k mark) bool { return k.version <= newest && !k.sent.Before(since) })
}
