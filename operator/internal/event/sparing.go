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
	// spareAfter is how many normal events of one reason a set may cause in a row; after that one every spareInterval.
	spareAfter    = 20
	spareInterval = 5 * time.Second
	// All sets together may cause allAtOnce, and then allASecond.
	allAtOnce  = 500
	allASecond = 5
)

// Sparing passes events on, but of those that every pod of a large set causes only some: the hundreds after them say the
// same, and each is a write that the API server has no time for just then. Warnings always pass. Safe for concurrent use.
func Sparing(r Recorder, c clock.PassiveClock) Recorder {
	return &sparing{Recorder: r, clock: c, full: map[cause]time.Time{}, all: rate.NewLimiter(allASecond, allAtOnce)}
}

type sparing struct {
	Recorder
	clock clock.PassiveClock
	all   *rate.Limiter

	mu sync.Mutex
	// full is when a cause may send a whole row again; each event moves it on.
	full map[cause]time.Time
}

// cause is whom a row of events comes from.
type cause struct{ namespace, set, reason string }

// Eventf passes an event on, or not.
func (s *sparing) Eventf(regarding, related runtime.Object, kind, reason, action, note string, args ...any) {
	if kind == corev1.EventTypeNormal && s.spared(regarding, reason) {
		return
	}
	s.Recorder.Eventf(regarding, related, kind, reason, action, note, args...)
}

func (s *sparing) spared(regarding runtime.Object, reason string) bool {
	o, err := meta.Accessor(regarding)
	if err != nil || o.GetLabels()[v1alpha1.LabelSet] == "" {
		return false
	}
	c := cause{o.GetNamespace(), o.GetLabels()[v1alpha1.LabelSet], reason}
	now := s.clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.full[c].Before(now) {
		maps.DeleteFunc(s.full, func(_ cause, at time.Time) bool { return at.Before(now) })
		s.full[c] = now
	}
	if s.full[c].Sub(now) >= spareAfter*spareInterval || !s.all.AllowN(now, 1) {
		return true
	}
	s.full[c] = s.full[c].Add(spareInterval)
	return false
}
