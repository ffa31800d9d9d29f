package event

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/utils/clock"

	"assent.dev/assent/operator/api/v1alpha1"
)

const (
	// perSetBurst is how many normal events of one reason a set may limitKey in a row; after that one every perSetInterval.
	perSetBurst    = 20
	perSetInterval = 5 * time.Second
	// globalBurst and globalQPS limit the normal events of all sets together.
	globalBurst = 500
	globalQPS   = 5
)

// Sparing returns a Recorder that rate-limits the normal events of sets. Every pod of a large set causes the same events, and each is a
// write that the API server has no time for just then. Warnings always pass. Safe for concurrent use.
func Sparing(r Recorder, c clock.PassiveClock) Recorder {
	return &sparing{Recorder: r, clock: c, refilledAt: map[limitKey]time.Time{}, all: rate.NewLimiter(globalQPS, globalBurst)}
}

type sparing struct {
	Recorder
	clock clock.PassiveClock
	all   *rate.Limiter

	mu sync.Mutex
	// refilledAt is when a key has its whole burst again. Each event that passes adds perSetInterval to that time.
	refilledAt map[limitKey]time.Time
}

type limitKey struct{ namespace, set, reason string }

// Eventf passes the event on, unless it is a normal one beyond the rate limit.
func (s *sparing) Eventf(regarding, related runtime.Object, kind, reason, action, note string, args ...any) {
	if kind == corev1.EventTypeNormal && s.exceedsRate(regarding, reason) {
		return
	}
	s.Recorder.Eventf(regarding, related, kind, reason, action, note, args...)
}

// exceedsRate reports whether the event is to be dropped. Otherwise it counts the event against the limits.
func (s *sparing) exceedsRate(regarding runtime.Object, reason string) bool {
	o, err := meta.Accessor(regarding)
	if err != nil || o.GetLabels()[v1alpha1.LabelSet] == "" {
		return false
	}
	key := limitKey{o.GetNamespace(), o.GetLabels()[v1alpha1.LabelSet], reason}
	now := s.clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refilledAt[key].Before(now) {
		maps.DeleteFunc(s.refilledAt, func(_ limitKey, at time.Time) bool { return at.Before(now) })
		s.refilledAt[key] = now
	}
	if s.refilledAt[key].Sub(now) >= perSetBurst*perSetInterval || !s.all.AllowN(now, 1) {
		return true
	}
	s.refilledAt[key] = s.refilledAt[key].Add(perSetInterval)
	return false
}
