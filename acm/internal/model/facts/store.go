package facts

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"k8s.io/utils/ptr"
)

// Range is the closed range First..Last of pod indices.
type Range struct{ First, Last int }

// Contains reports whether the index is in one of the ranges.
func Contains(ranges []Range, index int) bool {
	return slices.ContainsFunc(ranges, func(r Range) bool { return index >= r.First && index <= r.Last })
}

// Count returns the number of indices in the ranges, which must not overlap.
func Count(ranges []Range) int {
	n := 0
	for _, r := range ranges {
		n += r.Last - r.First + 1
	}
	return n
}

// Expectation is what the operator reports of a set: which indices should exist, and which have been available at least once.
// An index that should exist, has been available and has no Pod gets a Missing entry.
type Expectation struct {
	Wanted        []Range
	EverAvailable []Range
	// Names are the names of replacement pods by index, as far as the operator sends them.
	Names map[int]string
}

func (e Expectation) equal(o Expectation) bool {
	return slices.Equal(e.Wanted, o.Wanted) && slices.Equal(e.EverAvailable, o.EverAvailable) && maps.Equal(e.Names, o.Names)
}

// symmetricDifference returns the indices that are in only one of two lists of ranges. Indices that are in both cost no time.
func symmetricDifference(a, b []Range) []int {
	var edges, indices []int
	for _, r := range slices.Concat(a, b) {
		edges = append(edges, r.First, r.Last+1)
	}
	slices.Sort(edges)
	for n := 1; n < len(edges); n++ {
		first := edges[n-1]
		if first < edges[n] && Contains(a, first) != Contains(b, first) {
			for i := first; i < edges[n]; i++ {
				indices = append(indices, i)
			}
		}
	}
	return indices
}

// Changes is one update, from a snapshot to the next. The store takes ownership of the rows.
type Changes struct {
	// At is when the changes were seen, in Unix seconds.
	At float64
	// Pods by name; a nil row says that the Pod is gone.
	Pods map[string]*Pod
	// Nodes by name; a nil row removes.
	Nodes map[string]*Node
	// Seen is the highest Pod resourceVersion that the snapshot includes after these changes. 0 leaves it as it is.
	Seen uint64
	// Expect replaces all expectations; nil leaves them.
	Expect map[string]Expectation
	// Settling are the pods that are Ready, but not for long enough to count as available. It is ignored unless Expect is set.
	Settling map[string]bool
	// Reports have each collector's status, with or without new facts.
	Reports []Report
	// Forget names collectors that no longer run. Their facts become unknown.
	Forget []string
	// Listing names collectors that are in the middle of a slow listing.
	Listing []string
}

// Report is the result of one attempt to collect.
type Report struct {
	Collector string
	// OK is false when the attempt failed as a whole; Error then says how.
	OK    bool
	Error string
	// AsOf is when the attempt began, in Unix seconds. A failed attempt keeps the AsOf of the last good one.
	AsOf float64
	// Facts are nil if the attempt brought none. The previous facts then stay, and age.
	Facts *Facts
	Pace  Pace
}

// Store keeps the newest snapshot of one application.
type Store struct {
	writing   sync.Mutex
	recent    recent
	current   atomic.Pointer[Snapshot]
	published func(*Snapshot)
}

// NewStore returns a store with an empty snapshot. published may be nil.
// It is called after each publication, in the writer's goroutine and outside of the store's lock.
func NewStore(published func(*Snapshot)) *Store {
	s := &Store{published: published}
	s.current.Store(emptySnapshot())
	return s
}

func emptySnapshot() *Snapshot {
	return &Snapshot{
		pods: &Table[Pod]{}, nodes: &Table[Node]{}, identities: &Table[identity]{}, down: &Table[Pod]{}, collectors: map[string]*Source{},
		index: emptyIndex(),
	}
}

// Snapshot returns the newest state. It never waits for a writer.
func (s *Store) Snapshot() *Snapshot { return s.current.Load() }

// Recent returns the last changes, oldest first.
func (s *Store) Recent() []Change {
	s.writing.Lock()
	defer s.writing.Unlock()
	return slices.Clone(s.recent)
}

// Apply publishes the snapshot after the changes and returns it. Changes that change nothing
// publish nothing. Safe for concurrent use.
func (s *Store) Apply(c Changes) *Snapshot {
	next, changed := s.replaceSnapshot(c)
	if changed && s.published != nil {
		s.published(next)
	}
	return next
}

// replaceSnapshot applies the changes under the lock, and returns the current snapshot and whether it is a new one.
func (s *Store) replaceSnapshot(c Changes) (next *Snapshot, changed bool) {
	s.writing.Lock()
	defer s.writing.Unlock() // also if applying the changes panics
	old := s.current.Load()
	next = old.withChanges(c)
	if next == old {
		return next, false
	}
	s.current.Store(next)
	s.recent.recordDifferences(c.At, old, next)
	return next, true
}

// withChanges returns the snapshot after the changes, or s itself if nothing changed. It does not change s.
func (s *Snapshot) withChanges(c Changes) *Snapshot {
	next := *s
	statusChanged := next.applyReports(c)
	podsChanged := next.applyPods(c)
	nodes := editTable(s.nodes)
	for name, row := range c.Nodes {
		nodes.setRow(name, reuseIfEqual(nodes.getRow(name), row))
	}
	next.nodes = nodes.buildTable()
	if c.Seen > next.seen {
		next.seen = c.Seen
		statusChanged = true
	}
	contentChanged := podsChanged || len(c.Forget) > 0 || next.nodes != s.nodes || next.differsInFacts(s)
	if !contentChanged && !statusChanged {
		return s
	}
	next.number++
	if contentChanged {
		next.content++
	}
	return &next
}

// differsInFacts reports whether the collectors, their facts or their success differ from the old snapshot's.
func (s *Snapshot) differsInFacts(old *Snapshot) bool {
	if len(s.collectors) != len(old.collectors) {
		return true
	}
	for name, now := range s.collectors {
		was := old.collectors[name]
		if was == nil || now.OK != was.OK || !sameFacts(now.facts, was.facts) {
			return true
		}
	}
	return false
}

func sameFacts(a, b *section) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.members == b.members && a.shards == b.shards && a.election == b.election && reflect.DeepEqual(a.raw, b.raw)
}

// applyReports stores the collectors' reports, and drops the collectors in Forget. It returns false if the changes are about no collector.
func (s *Snapshot) applyReports(c Changes) bool {
	if len(c.Reports)+len(c.Forget)+len(c.Listing) == 0 {
		return false
	}
	s.collectors = maps.Clone(s.collectors)
	merging := len(c.Forget) > 0
	for _, name := range c.Forget {
		delete(s.collectors, name)
	}
	for _, name := range c.Listing {
		next := ptr.Deref(s.collectors[name], Source{})
		next.Pace.Costly = true
		s.collectors[name] = &next
	}
	for _, r := range c.Reports {
		next := &Source{Collector: Collector{OK: r.OK, Error: r.Error, AsOf: r.AsOf}, Pace: r.Pace}
		if was := s.collectors[r.Collector]; was != nil {
			next.facts = was.facts
			// Facts from the future were stamped before the clock was set back.
			setBack := c.At > 0 && c.At < was.AsOf
			olderThanStored := r.AsOf < was.AsOf && !setBack
			if !r.OK || olderThanStored {
				next.AsOf = was.AsOf
			}
		}
		if r.Facts != nil {
			next.facts = next.facts.withFacts(r.Facts)
			merging = true
		} else if r.OK && next.facts == nil {
			next.facts = &section{}
		}
		s.collectors[r.Collector] = next
	}
	if merging {
		mergeSections(s)
	}
	return true
}

// Without returns the snapshot as if the named collectors had never delivered. Their facts become unknown.
func (s *Snapshot) Without(collectors ...string) *Snapshot {
	next := *s
	next.collectors = maps.Clone(s.collectors)
	for name, c := range next.collectors {
		if slices.Contains(collectors, name) {
			next.collectors[name] = &Source{Collector: c.Collector}
		}
	}
	mergeSections(&next)
	return &next
}

// WithoutMembers returns the snapshot with only the raw facts of its collectors. Members, shards and the election are unknown.
func (s *Snapshot) WithoutMembers() *Snapshot {
	next := *s
	next.collectors = maps.Clone(s.collectors)
	for name, c := range next.collectors {
		if c.ReportsMembers() {
			next.collectors[name] = &Source{Collector: c.Collector, facts: &section{raw: c.facts.raw}}
		}
	}
	mergeSections(&next)
	return &next
}

// WithoutShards returns the snapshot with its shards unknown.
func (s *Snapshot) WithoutShards() *Snapshot {
	next := *s
	next.shards = nil
	next.placement = nil
	return &next
}
