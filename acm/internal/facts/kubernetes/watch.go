package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/clock"
)

const (
	// SyncLimit is how long a streamed list may send nothing before the source falls back to a list in pages.
	SyncLimit = 30 * time.Second
	// ListLimit is how long one page of a list may take.
	ListLimit = 2 * time.Minute
	// WatchTimeout is the timeout that the API server gets for each watch. The next watch continues where the last one ended.
	// A watch that ends on time is the only sign of life from a quiet cluster: bookmarks come once a minute, and only if something has
	// changed. If anything has, the API server also sends one two seconds before the end, so that the next watch does not start too far back.
	WatchTimeout = 4 * time.Second
	// WatchGracePeriod is how late that end may come before the watch is abandoned.
	WatchGracePeriod = 4 * time.Second
)

var (
	errNotListed = errors.New("not listed yet")
	errBroken    = errors.New("the watch has ended too early and is being renewed")
	errSilent    = fmt.Errorf("the watch did not end within %s, as it was asked to; a proxy may be buffering watches. The ACM starts a new watch", WatchTimeout+WatchGracePeriod)
	// errNoStream makes client-go list in pages.
	errNoStream = errors.New("the streamed list did not end")
)

// watchState tracks, for each resource, up to which time its watch has delivered every change, and what is wrong with it.
type watchState struct {
	clock clock.WithTicker
	// updated receives a signal whenever the state changes.
	updated chan struct{}

	mu       sync.Mutex
	problems map[string]error
	// paged are the resources whose streamed list did not end.
	paged map[string]bool
	// completeUntil is the time up to which all changes of a resource have been delivered.
	completeUntil map[string]time.Time
}

func newWatchState(c clock.WithTicker) *watchState {
	return &watchState{clock: c, updated: make(chan struct{}, 1), problems: map[string]error{}, paged: map[string]bool{}, completeUntil: map[string]time.Time{}}
}

// firstProblem returns the error of the first resource whose watch does not deliver, or nil.
func (w *watchState) firstProblem() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, resource := range slices.Sorted(maps.Keys(w.problems)) {
		if err := w.problems[resource]; err != nil {
			return fmt.Errorf("%s: %w", resource, err)
		}
	}
	return nil
}

// asOf returns the time up to which all changes of all resources have been delivered. It is zero if that is unknown for any of them.
func (w *watchState) asOf() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest time.Time
	for resource := range w.problems {
		at := w.completeUntil[resource]
		if at.IsZero() {
			return at
		}
		if oldest.IsZero() || at.Before(oldest) {
			oldest = at
		}
	}
	return oldest
}

// setProblem records what is wrong with a resource's watch, until the next markComplete.
func (w *watchState) setProblem(resource string, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems[resource] = problem
	w.signalUpdate()
}

// markComplete records that all changes of a resource up to a time have been delivered, and clears its problem.
// It never moves that time back.
func (w *watchState) markComplete(resource string, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at.After(w.completeUntil[resource]) {
		w.completeUntil[resource] = at
	}
	w.problems[resource] = nil
	w.signalUpdate()
}

// neverComplete reports whether markComplete has not been called for the resource yet.
func (w *watchState) neverComplete(resource string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.completeUntil[resource].IsZero()
}

func (w *watchState) signalUpdate() {
	select {
	case w.updated <- struct{}{}:
	default:
	}
}

// listWatchFor returns a ListerWatcher for a resource in all namespaces, which records its progress and its errors in w.
func (w *watchState) listWatchFor(resource string, client rest.Interface, label string) cache.ListerWatcher {
	w.setProblem(resource, errNotListed)
	lw := cache.NewFilteredListWatchFromClient(client, resource, metav1.NamespaceAll, func(o *metav1.ListOptions) {
		o.LabelSelector, o.FieldSelector = label, fields.Everything().String()
	})
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			ctx, cancel := context.WithTimeout(ctx, ListLimit)
			defer cancel()
			list, err := lw.ListWithContext(ctx, o)
			if err != nil {
				w.setProblem(resource, fmt.Errorf("listing: %w", err))
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			isStreamedList := o.SendInitialEvents != nil && *o.SendInitialEvents
			if isStreamedList && w.pagesOnly(resource) {
				return nil, errNoStream
			}
			if isStreamedList {
				o.ResourceVersion = ""
			}
			return w.startChainedWatch(ctx, resource, o.ResourceVersion, func(ctx context.Context, version string) (watch.Interface, error) {
				next := metav1.ListOptions{ResourceVersion: version, AllowWatchBookmarks: true, TimeoutSeconds: new(int64(WatchTimeout / time.Second))}
				if version == "" {
					next = o
				}
				return lw.WatchWithContext(ctx, next)
			})
		},
	}
}

// pagesOnly reports whether a streamed list of the resource has timed out before.
func (w *watchState) pagesOnly(resource string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.paged[resource]
}

// openWatchFunc starts a watch at a resourceVersion. Without one, the watch first streams all existing objects.
type openWatchFunc func(ctx context.Context, version string) (watch.Interface, error)

// startChainedWatch opens the first watch of a chainedWatch, and forwards events in the background.
func (w *watchState) startChainedWatch(ctx context.Context, resource, version string, open openWatchFunc) (watch.Interface, error) {
	ctx, cancel := context.WithCancel(ctx)
	s := &chainedWatch{state: w, resource: resource, version: version, open: open, stopped: ctx, stop: cancel, events: make(chan watch.Event)}
	began := w.clock.Now()
	first, err := s.openNext()
	if err != nil {
		cancel()
		return nil, err
	}
	go s.forwardAll(first, began)
	return s, nil
}

// chainedWatch is a watch made of many short ones, each of which goes on where the last one ended.
type chainedWatch struct {
	state    *watchState
	resource string
	// version is the resourceVersion of the last event. It is empty until the initial list is complete.
	version string
	open    openWatchFunc
	stopped context.Context
	stop    context.CancelFunc
	events  chan watch.Event
}

// ResultChan returns the channel of events.
func (s *chainedWatch) ResultChan() <-chan watch.Event { return s.events }

// Stop ends the watch; the reflector calls it at every end.
func (s *chainedWatch) Stop() { s.stop() }

// forwardAll forwards the events of one short watch after another, until one fails or Stop is called.
func (s *chainedWatch) forwardAll(i watch.Interface, began time.Time) {
	defer close(s.events)
	for {
		canContinue := s.forwardOne(i, began)
		i.Stop()
		if !canContinue {
			return
		}
		began = s.state.clock.Now()
		next, err := s.openNext()
		if err != nil {
			return
		}
		i = next
	}
}

// openNext opens a watch at the last resourceVersion, and records a failure in the state.
func (s *chainedWatch) openNext() (watch.Interface, error) {
	i, err := s.open(s.stopped, s.version)
	if err != nil && s.stopped.Err() == nil {
		s.state.setProblem(s.resource, fmt.Errorf("watching: %w", err))
	}
	return i, err
}

// forwardOne forwards the events of one short watch, and reports whether the next one may follow at once.
// If not, client-go starts over after its own backoff.
func (s *chainedWatch) forwardOne(i watch.Interface, began time.Time) (canContinue bool) {
	timeout := WatchTimeout + WatchGracePeriod
	if s.version == "" {
		timeout = SyncLimit
	}
	timer := s.state.clock.NewTimer(timeout)
	defer func() { timer.Stop() }()
	for {
		select {
		case <-s.stopped.Done():
			return false
		case <-timer.C():
			return s.handleTimeout()
		case e, more := <-i.ResultChan():
			if !more {
				return s.handleEnd(began)
			}
			select {
			case s.events <- e:
			case <-s.stopped.Done():
				return false
			}
			listEnded := s.recordEvent(e, began)
			if listEnded {
				return true
			}
			if s.version == "" { // the list is making progress
				timer.Stop()
				timer = s.state.clock.NewTimer(timeout)
			}
		}
	}
}

// recordEvent records the watch's progress, and reports whether the event ends a streamed list.
// A bookmark during a watch proves that everything before the watch's start was delivered.
// The bookmark that ends a list does not, since the informer delivers the list's objects only afterwards.
// The end of the first list counts anyway, since no subscription gets facts before that delivery.
func (s *chainedWatch) recordEvent(e watch.Event, began time.Time) (listEnded bool) {
	o, ok := e.Object.(metav1.Object)
	if !ok || e.Type == watch.Error {
		return false
	}
	listing := s.version == ""
	isBookmark := e.Type == watch.Bookmark
	listEnded = listing && isBookmark && o.GetAnnotations()[metav1.InitialEventsAnnotationKey] == "true"
	if !listing || listEnded {
		s.version = o.GetResourceVersion()
	}
	isWatchBookmark := isBookmark && !listing
	endsFirstList := listEnded && s.state.neverComplete(s.resource)
	if isWatchBookmark || endsFirstList {
		s.state.markComplete(s.resource, began)
	}
	return listEnded
}

// handleEnd reports whether the API server ended the watch on time, which proves that it delivered every change.
// After any other end, changes may be missing until the next watch delivers them.
func (s *chainedWatch) handleEnd(began time.Time) (canContinue bool) {
	early := WatchTimeout - s.state.clock.Since(began)
	if s.stopped.Err() != nil {
		return false
	}
	if s.version == "" || early > WatchTimeout/100 { // the API server's clock may run a little faster
		s.state.setProblem(s.resource, errBroken)
		return false
	}
	s.state.markComplete(s.resource, began.Add(WatchTimeout))
	return true
}

// handleTimeout abandons a watch that did not end on time. After a stuck watch, the next one may follow.
// After a stuck list, it makes client-go list in pages.
func (s *chainedWatch) handleTimeout() (canContinue bool) {
	if s.version != "" {
		s.state.setProblem(s.resource, errSilent)
		return true
	}
	s.state.mu.Lock()
	s.state.paged[s.resource] = true
	s.state.mu.Unlock()
	s.state.setProblem(s.resource, fmt.Errorf("the list did not end within %s; a proxy may be buffering watches. The ACM now lists in pages", SyncLimit))
	return false
}
