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
	// SyncLimit is how long the first list of a kind may keep silent before it is asked for in another way.
	SyncLimit = 30 * time.Second
	// ListLimit is how long one page of a list may take.
	ListLimit = 2 * time.Minute
	// Turn is how long the API server is asked to keep a watch open before it ends it and another one goes on from
	// there. An end in time is the only sign of life that a quiet cluster gives: bookmarks come once a minute, and only
	// where something has changed. Two seconds before the end there is one, if anything has, so that the next watch
	// does not begin too far back.
	Turn = 4 * time.Second
	// Slack is how late that end may come before the watch is given up.
	Slack = 4 * time.Second
)

var (
	errNotListed = errors.New("not listed yet")
	errBroken    = errors.New("the watch has ended too early and is being renewed")
	errSilent    = fmt.Errorf("the watch did not end within %s, as it was asked to; is there a proxy that holds watches back? It is being renewed", Turn+Slack)
	// errNoStream has client-go list in pages.
	errNoStream = errors.New("the streamed list did not end")
)

// watchState knows until when the watches have told everything.
type watchState struct {
	clock clock.WithTicker
	// news is told whenever something here has changed.
	news chan struct{}

	mu       sync.Mutex
	problems map[string]error
	// paged are the resources whose streamed list did not end.
	paged map[string]bool
	// proven is until when all changes of a resource have been told.
	proven map[string]time.Time
}

func newWatchState(c clock.WithTicker) *watchState {
	return &watchState{clock: c, news: make(chan struct{}, 1), problems: map[string]error{}, paged: map[string]bool{}, proven: map[string]time.Time{}}
}

// problem tells which watch says nothing, and why; nil when all do.
func (w *watchState) problem() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, resource := range slices.Sorted(maps.Keys(w.problems)) {
		if err := w.problems[resource]; err != nil {
			return fmt.Errorf("%s: %w", resource, err)
		}
	}
	return nil
}

// asOf is until when all changes of all resources have been told; the zero time when that of any is not known.
func (w *watchState) asOf() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	var oldest time.Time
	for resource := range w.problems {
		at := w.proven[resource]
		if at.IsZero() {
			return at
		}
		if oldest.IsZero() || at.Before(oldest) {
			oldest = at
		}
	}
	return oldest
}

// fail notes what is wrong with a resource, until a watch of it has proven something.
func (w *watchState) fail(resource string, problem error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.problems[resource] = problem
	w.changed()
}

// prove notes that a watch has told all that was so at a time. An earlier proof than the last says nothing new.
func (w *watchState) prove(resource string, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if at.After(w.proven[resource]) {
		w.proven[resource] = at
	}
	w.problems[resource] = nil
	w.changed()
}

func (w *watchState) unproven(resource string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.proven[resource].IsZero()
}

func (w *watchState) changed() {
	select {
	case w.news <- struct{}{}:
	default:
	}
}

// of lists and watches a resource, all namespaces, and keeps the state.
func (w *watchState) of(resource string, client rest.Interface, label string) cache.ListerWatcher {
	w.fail(resource, errNotListed)
	lw := cache.NewFilteredListWatchFromClient(client, resource, metav1.NamespaceAll, func(o *metav1.ListOptions) {
		o.LabelSelector, o.FieldSelector = label, fields.Everything().String()
	})
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			ctx, cancel := context.WithTimeout(ctx, ListLimit)
			defer cancel()
			list, err := lw.ListWithContext(ctx, o)
			if err != nil {
				w.fail(resource, fmt.Errorf("listing: %w", err))
			}
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
			lists := o.SendInitialEvents != nil && *o.SendInitialEvents
			if lists && w.pagesOnly(resource) {
				return nil, errNoStream
			}
			if lists {
				o.ResourceVersion = ""
			}
			return w.listen(ctx, resource, o.ResourceVersion, func(ctx context.Context, version string) (watch.Interface, error) {
				next := metav1.ListOptions{ResourceVersion: version, AllowWatchBookmarks: true, TimeoutSeconds: new(int64(Turn / time.Second))}
				if version == "" {
					next = o
				}
				return lw.WatchWithContext(ctx, next)
			})
		},
	}
}

func (w *watchState) pagesOnly(resource string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.paged[resource]
}

// opens begins a watch from a version on; without one it lists all there is first.
type opens func(ctx context.Context, version string) (watch.Interface, error)

// listen begins a watch that goes on for as long as one follows the other.
func (w *watchState) listen(ctx context.Context, resource, version string, open opens) (watch.Interface, error) {
	ctx, cancel := context.WithCancel(ctx)
	s := &chainedWatch{state: w, resource: resource, version: version, open: open, stopped: ctx, stop: cancel, events: make(chan watch.Event)}
	began := w.clock.Now()
	first, err := s.next()
	if err != nil {
		cancel()
		return nil, err
	}
	go s.pass(first, began)
	return s, nil
}

// chainedWatch is a watch made of many short ones, each of which goes on where the last one ended.
type chainedWatch struct {
	state    *watchState
	resource string
	// version is that of the last event; empty until all there is has been told.
	version string
	open    opens
	stopped context.Context
	stop    context.CancelFunc
	events  chan watch.Event
}

// ResultChan gives the events.
func (s *chainedWatch) ResultChan() <-chan watch.Event { return s.events }

// Stop ends the watch; the reflector calls it at every end.
func (s *chainedWatch) Stop() { s.stop() }

func (s *chainedWatch) pass(i watch.Interface, began time.Time) {
	defer close(s.events)
	for {
		goesOn := s.turn(i, began)
		i.Stop()
		if !goesOn {
			return
		}
		began = s.state.clock.Now()
		next, err := s.next()
		if err != nil {
			return
		}
		i = next
	}
}

func (s *chainedWatch) next() (watch.Interface, error) {
	i, err := s.open(s.stopped, s.version)
	if err != nil && s.stopped.Err() == nil {
		s.state.fail(s.resource, fmt.Errorf("watching: %w", err))
	}
	return i, err
}

// turn passes one watch on to its end and says whether another may follow at once. Else client-go begins anew, in its
// own time.
func (s *chainedWatch) turn(i watch.Interface, began time.Time) (goesOn bool) {
	patience := func() time.Duration { return Turn + Slack }
	if s.version == "" {
		patience = func() time.Duration { return SyncLimit }
	}
	over := s.state.clock.NewTimer(patience())
	defer func() { over.Stop() }()
	for {
		select {
		case <-s.stopped.Done():
			return false
		case <-over.C():
			return s.overdue()
		case e, more := <-i.ResultChan():
			if !more {
				return s.ended(began)
			}
			select {
			case s.events <- e:
			case <-s.stopped.Done():
				return false
			}
			switch listed := s.heard(e, began); {
			case listed:
				return true
			case s.version == "": // a list that goes on
				over.Stop()
				over = s.state.clock.NewTimer(patience())
			}
		}
	}
}

// heard records the watch's progress and says whether the event ends a list. A bookmark proves that everything before
// the watch's start was delivered. A list's objects are delivered only after its end. So only the first list is a
// proof: no view gets facts before its delivery.
func (s *chainedWatch) heard(e watch.Event, began time.Time) (listed bool) {
	o, ok := e.Object.(metav1.Object)
	if !ok || e.Type == watch.Error {
		return false
	}
	lists := s.version == ""
	listed = lists && e.Type == watch.Bookmark && o.GetAnnotations()[metav1.InitialEventsAnnotationKey] == "true"
	if !lists || listed {
		s.version = o.GetResourceVersion()
	}
	if e.Type == watch.Bookmark && !lists || listed && s.state.unproven(s.resource) {
		s.state.prove(s.resource, began)
	}
	return listed
}

// ended checks whether the API server ended the watch on time. Then the watch delivered every change. After any other
// end, changes may be missing until the next watch delivers them.
func (s *chainedWatch) ended(began time.Time) (goesOn bool) {
	early := Turn - s.state.clock.Since(began)
	if s.stopped.Err() != nil {
		return false
	}
	if s.version == "" || early > Turn/100 { // the two clocks need not go alike
		s.state.fail(s.resource, errBroken)
		return false
	}
	s.state.prove(s.resource, began.Add(Turn))
	return true
}

// overdue gives a watch up that is held back.
func (s *chainedWatch) overdue() (goesOn bool) {
	if s.version != "" {
		s.state.fail(s.resource, errSilent)
		return true
	}
	s.state.mu.Lock()
	s.state.paged[s.resource] = true
	s.state.mu.Unlock()
	s.state.fail(s.resource, fmt.Errorf("the list did not end within %s; is there a proxy that holds watches back? It is asked for in pages now", SyncLimit))
	return false
}
