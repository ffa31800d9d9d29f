// Package quota keeps one namespace from using up what all share. The operator and the ACM keep their per-namespace limits here.
// The zero value of each type is ready, and safe for concurrent use.
//
// It serves this project's binaries, and is no public API.
package quota

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Retention is how long a Table keeps the entry of an idle namespace. Anybody may create namespaces in a loop.
const Retention = time.Hour

// Table has one T for each namespace.
type Table[T any] struct {
	mu      sync.Mutex
	entries map[string]*entry[T]
}

type entry[T any] struct {
	value T
	used  time.Time
}

// Update calls change with the namespace's entry, under the table's lock. A new entry is zero.
func (t *Table[T]) Update(namespace string, now time.Time, change func(*T)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.entries == nil {
		t.entries = map[string]*entry[T]{}
	}
	if t.entries[namespace] == nil {
		maps.DeleteFunc(t.entries, func(_ string, e *entry[T]) bool { return now.Sub(e.used) > Retention })
		t.entries[namespace] = &entry[T]{}
	}
	t.entries[namespace].used = now
	change(&t.entries[namespace].value)
}

// Rates has a token bucket for each namespace.
type Rates struct{ table Table[*rate.Limiter] }

// Of returns the namespace's bucket. A new one is full.
func (r *Rates) Of(namespace string, now time.Time, perSecond rate.Limit, burst int) (bucket *rate.Limiter) {
	r.table.Update(namespace, now, func(own **rate.Limiter) {
		if *own == nil {
			*own = rate.NewLimiter(perSecond, burst)
		}
		bucket = *own
	})
	return bucket
}
