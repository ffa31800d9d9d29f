package kube

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Trusted is how long an own write counts although the cache does not show the object. A cache takes milliseconds to show it. Reading
// every object of a large new set live would take longer than creating the set.
const Trusted = time.Second

// Written remembers what this process wrote or read live, until the cache shows it. So no controller decides on a state
// from before its own write. Safe for concurrent use.
type Written[T client.Object] struct {
	clock clock.PassiveClock

	mu      sync.Mutex
	objects map[types.NamespacedName]written[T]
}

type written[T client.Object] struct {
	object T
	gone   bool
	at     time.Time
}

// NewWritten creates an empty memory.
func NewWritten[T client.Object](c clock.PassiveClock) *Written[T] {
	return &Written[T]{clock: c, objects: map[types.NamespacedName]written[T]{}}
}

// Note remembers the answer of a write or of a live read, unless a newer version or the object's deletion is remembered. The caller
// must not change the object afterwards.
func (w *Written[T]) Note(o T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := client.ObjectKeyFromObject(o)
	if old, known := w.objects[key]; known {
		deleted := old.gone && old.object.GetUID() == o.GetUID()
		if Older(o, old.object) || deleted {
			return
		}
	}
	w.objects[key] = written[T]{object: o, at: w.clock.Now()}
}

// NoteGone remembers that this very object does not exist anymore.
func (w *Written[T]) NoteGone(o T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.objects[client.ObjectKeyFromObject(o)] = written[T]{object: o, gone: true}
}

// Forget drops what is remembered under a name.
func (w *Written[T]) Forget(key types.NamespacedName) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.objects, key)
}

// ForgetIf drops what is remembered of the objects that match.
func (w *Written[T]) ForgetIf(matches func(T) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.objects, func(_ types.NamespacedName, mine written[T]) bool { return matches(mine.object) })
}

// Peek returns what is remembered under a name, gone or not. It forgets nothing. Call it before reading the cache: somebody else's
// Latest may forget in between.
func (w *Written[T]) Peek(key types.NamespacedName) (T, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	mine, known := w.objects[key]
	return mine.object, known
}

// Latest returns the newer of what the cache shows and what is remembered, and false if the object is known to be gone. It
// forgets what the cache has caught up with.
func (w *Written[T]) Latest(cached T) (T, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key := client.ObjectKeyFromObject(cached)
	mine, known := w.objects[key]
	switch {
	case !known:
		return cached, true
	case mine.gone && mine.object.GetUID() == cached.GetUID():
		return cached, false
	case !mine.gone && Older(cached, mine.object):
		return mine.object, true
	}
	delete(w.objects, key)
	return cached, true
}

// Missing lists the remembered objects that match and are not in the cache. Those written a moment ago count as existing. For older
// ones only a live read can tell. Objects remembered as gone are forgotten, since the cache agrees.
func (w *Written[T]) Missing(seen map[types.NamespacedName]bool, belongs func(T) bool) (there, unsure []T) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key, mine := range w.objects {
		switch {
		case seen[key] || !belongs(mine.object):
		case mine.gone:
			delete(w.objects, key)
		case w.clock.Since(mine.at) < Trusted:
			there = append(there, mine.object)
		default:
			unsure = append(unsure, mine.object)
		}
	}
	return there, unsure
}

// WithOwn puts this process's own writes in place of what the cache shows. What was written some time ago and is not in the
// cache is looked up live.
func WithOwn[T any, P Object[T]](ctx context.Context, live client.Reader, w *Written[P], cached []T, belongs func(P) bool) ([]T, error) {
	seen := make(map[types.NamespacedName]bool, len(cached))
	list := cached[:0]
	for i := range cached {
		seen[client.ObjectKeyFromObject(P(&cached[i]))] = true
		if o, exists := w.Latest(P(&cached[i])); exists {
			list = append(list, *o)
		}
	}
	there, unsure := w.Missing(seen, belongs)
	for _, mine := range there {
		list = append(list, *mine)
	}
	for _, mine := range unsure {
		o := P(new(T))
		err := live.Get(ctx, client.ObjectKeyFromObject(mine), o)
		switch {
		case apierrors.IsNotFound(err):
			w.NoteGone(mine)
		case err != nil:
			return nil, fmt.Errorf("reading %s again: %w", mine.GetName(), err)
		default:
			w.Note(o)
			list = append(list, *o)
		}
	}
	return list, nil
}
