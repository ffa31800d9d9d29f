package listing

import (
	"context"
	"sync"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
)

// remembered is how long the cost of a listing counts for checks. The next one lists again, since the application may have shrunk.
const remembered = 3 * maxIdlePause

// Lister has the turn and the last result of one collector of one application. Safe for concurrent use.
type Lister struct {
	// turn is a lock with one token.
	turn chan struct{}

	mu   sync.Mutex
	last Result
	// usedAt is when the Lister was created, or last recorded a result.
	usedAt time.Time
}

// NewLister returns a Lister that shares its turn with nobody.
func NewLister() *Lister { return &Lister{turn: make(chan struct{}, 1)} }

func (l *Lister) lastResult() Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

func (l *Lister) record(r Result, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = r
	l.usedAt = now
}

// markSlow keeps checks from waiting for the listing that runs. Until that has ended, it counts as failed.
func (l *Lister) markSlow() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last.Took = max(l.last.Took, slow)
	l.last.Failed = true
}

// isForgotten reports whether no listing runs, and none has for a long time.
func (l *Lister) isForgotten(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.turn) == 0 && now.Sub(l.usedAt) > remembered
}

// Register has the Listers of a process. So the checks of visibility and the collector that decisions use take turns, and
// know what the other has found. The zero value is ready, and safe for concurrent use.
type Register struct {
	mu      sync.Mutex
	listers map[listerKey]*Lister
	sweptAt time.Time
}

type listerKey struct{ namespace, application, collector string }

// ListerOf returns the Lister of an application's collector. Callers must not keep it. A nil Register returns a new one.
func (r *Register) ListerOf(a decision.ApplicationRef, collector string, now time.Time) *Lister {
	if r == nil {
		return NewLister()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.listers == nil {
		r.listers = map[listerKey]*Lister{}
	}
	if now.Sub(r.sweptAt) > time.Minute {
		r.sweptAt = now
		for key, l := range r.listers {
			if l.isForgotten(now) {
				delete(r.listers, key)
			}
		}
	}
	key := listerKey{a.Namespace, a.Name, collector}
	if r.listers[key] == nil {
		r.listers[key] = NewLister()
		r.listers[key].usedAt = now
	}
	return r.listers[key]
}

type registerKey struct{}

// ForCheck returns a context whose collections list the shards only if that is cheap. r may be nil.
func ForCheck(ctx context.Context, r *Register) context.Context {
	return context.WithValue(ctx, registerKey{}, r)
}

// RegisterOfCheck returns the Register that ForCheck was given, and whether it was called.
func RegisterOfCheck(ctx context.Context) (*Register, bool) {
	r, forCheck := ctx.Value(registerKey{}).(*Register)
	return r, forCheck
}
