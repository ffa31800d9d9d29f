// Package collect keeps the facts of one application fresh. Pods and nodes come from a source that all applications share.
// The other facts come from one loop for each collector that the bundle declares. A loop collects at its interval, and at once
// after Refresh. One whose list of shards is costly keeps the pace of package listing. It backs off while the collector fails as a whole. A server that does not answer is no such failure:
// the collector reports its facts as unknown.
package collect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/credentials"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/listing"
)

// Kubernetes delivers the pods and nodes of applications.
type Kubernetes interface {
	// Open calls sink with all of the application's pods and nodes, and then with each change in order, until closing is called.
	// groups are the manifest's label groupings.
	Open(namespace, application string, groups map[string][]string, sink func(facts.Changes)) (closing func())
}

// Options configure an Application. Kinds, Pauses and Listings are optional. Zero durations mean the defaults.
type Options struct {
	Kubernetes Kubernetes
	Kinds      map[string]collectorapi.Kind
	Clock      clock.WithTicker
	Log        logr.Logger
	// Interval is the time from the start of one collection to the next, unless the manifest sets its own.
	// It grows up to MaxBackOff while a collector fails.
	Interval   time.Duration
	MaxBackOff time.Duration
	// Pauses are shared by the applications of a process; nil for an application that is alone.
	Pauses *Pauses
	// Listings are shared in the same way, and with the checks of visibility.
	Listings *listing.Register
}

// Defaults of Options.
const (
	DefaultInterval   = time.Second
	DefaultMaxBackOff = 10 * time.Second
)

// Application holds one application's facts for the evaluator, and keeps them fresh.
type Application struct {
	o     Options
	ref   decision.ApplicationRef
	store *facts.Store
	ctx   context.Context //nolint:containedctx // ends with Close, and stops the loops
	end   context.CancelFunc
	// listed is closed once Kubernetes has delivered all pods.
	listed     chan struct{}
	markListed func()
	deliveries serialQueue
	// freshUntil is nil, or the time until which a step counts as waiting.
	freshUntil atomic.Pointer[time.Time]

	mu              sync.Mutex
	manifest        *contract.Manifest
	closeKubernetes func()
	loops           map[string]*loop
	running         sync.WaitGroup
}

var _ contract.Facts = (*Application)(nil)

// Open returns an Application, which collects nothing until Configure. published is called after each publication.
func Open(o Options, ref decision.ApplicationRef, published func(*facts.Snapshot)) *Application {
	o.Interval = cmp.Or(o.Interval, DefaultInterval)
	o.MaxBackOff = cmp.Or(o.MaxBackOff, DefaultMaxBackOff)
	o.Pauses = cmp.Or(o.Pauses, &Pauses{})
	o.Listings = cmp.Or(o.Listings, &listing.Register{})
	a := &Application{o: o, ref: ref, store: facts.NewStore(published), loops: map[string]*loop{}, listed: make(chan struct{})}
	a.markListed = sync.OnceFunc(func() { close(a.listed) })
	a.ctx, a.end = context.WithCancel(context.Background())
	return a
}

// Snapshot returns the newest state.
func (a *Application) Snapshot() *facts.Snapshot { return a.store.Snapshot() }

// Recent returns the last changes, oldest first.
func (a *Application) Recent() []facts.Change { return a.store.Recent() }

// Apply publishes changes.
func (a *Application) Apply(c facts.Changes) *facts.Snapshot { return a.store.Apply(c) }

// Configure starts the collectors that the manifest declares, restarts those whose settings have changed, and stops the others.
func (a *Application) Configure(m contract.Manifest) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.ctx.Err() != nil {
		return
	}
	sameTeam := a.manifest != nil && a.manifest.Team == m.Team
	if sameTeam && reflect.DeepEqual(*a.manifest, m) {
		return
	}
	for name, l := range a.loops {
		spec, declared := m.Collectors[name]
		sameTiming := spec.Timeout == l.spec.Timeout && spec.Interval == l.spec.Interval
		if !declared || l.team != m.Team || !sameTiming || !reflect.DeepEqual(spec.Settings, l.spec.Settings) {
			l.stopAndWait()
			delete(a.loops, name)
			a.store.Apply(facts.Changes{At: decision.Unix(a.o.Clock.Now()), Forget: []string{name}})
		}
	}
	if !sameTeam || !reflect.DeepEqual(a.manifest.Groups, m.Groups) {
		if a.closeKubernetes != nil {
			a.closeKubernetes()
		}
		a.closeKubernetes = a.o.Kubernetes.Open(a.ref.Namespace, a.ref.Name, m.Groups, a.kubernetesSink(m.Team))
		a.deliveries.flush() // the caller needs the pods for its next decision
	}
	a.manifest = &m
	for _, name := range slices.Sorted(maps.Keys(m.Collectors)) {
		if a.loops[name] == nil && name != facts.Kubernetes {
			a.startLoop(name, m.Team, m.Collectors[name])
		}
	}
}

// kubernetesSink returns the function that queues each delivery of pods and nodes for the store.
// The first delivery is complete, so a pod or node that it lacks is removed.
func (a *Application) kubernetesSink(team credentials.Team) func(facts.Changes) {
	first := true
	apply := func(c facts.Changes) {
		admitPods(team, a.ref, c.Pods)
		if first {
			first = false
			c.Pods = withGone(c.Pods, a.store.Snapshot().Pods())
			c.Nodes = withGone(c.Nodes, a.store.Snapshot().Nodes())
		}
		a.store.Apply(c)
		if slices.ContainsFunc(c.Reports, func(r facts.Report) bool { return r.OK }) {
			a.markListed()
		}
	}
	return func(c facts.Changes) {
		a.deliveries.enqueueCall(func() { apply(c) })
	}
}

// withGone returns the current rows, and a nil row for each name that only the known table has. A nil row makes the store remove that name.
func withGone[V any](current map[string]*V, known *facts.Table[V]) map[string]*V {
	rows := map[string]*V{}
	for name := range known.All() {
		rows[name] = nil
	}
	maps.Copy(rows, current)
	return rows
}

// unknownCollectorReport returns the failed report for a collector that this ACM does not have.
func unknownCollectorReport(kinds map[string]collectorapi.Kind, name string) facts.Report {
	return facts.Report{Collector: name, Error: fmt.Sprintf("this ACM has no collector %q; it has: %v", name, slices.Sorted(maps.Keys(kinds)))}
}

// startLoop starts a collector's loop, or reports that this ACM has no such collector.
func (a *Application) startLoop(name string, team credentials.Team, spec contract.CollectorSpec) {
	kind := a.o.Kinds[name]
	if kind == nil {
		a.store.Apply(facts.Changes{At: decision.Unix(a.o.Clock.Now()), Reports: []facts.Report{unknownCollectorReport(a.o.Kinds, name)}})
		return
	}
	ctx, cancel := context.WithCancel(a.ctx)
	l := &loop{
		Application: a, name: name, spec: spec, kind: kind, team: team, kept: memory.Replies.Kept(a.ref.Namespace),
		refresh: make(chan struct{}, 1), cancel: cancel, done: make(chan struct{}),
	}
	a.loops[name] = l
	a.running.Go(func() { l.runUntilStopped(ctx) })
}

// Refresh makes every collector start a new collection, at the latest when its running one ends.
func (a *Application) Refresh() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, l := range a.loops {
		select {
		case l.refresh <- struct{}{}:
		default:
		}
	}
}

// KeepFresh makes costly collectors collect often until that time. It wakes those that rest.
func (a *Application) KeepFresh(until time.Time) {
	wasIdle := !a.stepWaits()
	a.freshUntil.Store(&until)
	if !wasIdle || !a.stepWaits() {
		return
	}
	for _, source := range a.Snapshot().Collectors() {
		if source.Pace.Costly {
			a.Refresh()
			return
		}
	}
}

func (a *Application) stepWaits() bool {
	until := a.freshUntil.Load()
	return until != nil && a.o.Clock.Now().Before(*until)
}

// Close stops the deliveries from Kubernetes and all loops, and waits until they have ended.
func (a *Application) Close() {
	a.end()
	a.mu.Lock()
	if a.closeKubernetes != nil {
		a.closeKubernetes()
		a.closeKubernetes = nil
	}
	a.mu.Unlock()
	a.deliveries.workers.Wait()
	a.running.Wait()
}
