package engine

import (
	"sync"

	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/model/facts"
)

// view is a snapshot as terms. Each part is encoded when a rule first reads it, and is reused in the next view as long as the snapshots
// share it. Safe for concurrent use.
type view struct {
	snapshot    *facts.Snapshot
	pods        *rows[facts.Pod]
	nodes       *rows[facts.Node]
	members     *rows[facts.Member]
	shards      *rows[facts.Shard]
	unavailable *rows[facts.Unavailable]
	groups      map[string]*rows[facts.Group]
	placement   *placementTerms

	// raw is encoded once, and only if a rule reads all raw facts of a collector.
	rawOnce sync.Once
	raw     *ast.Term
}

// newView returns the view of a snapshot. was is the application's previous view, or nil.
func newView(s *facts.Snapshot, was *view) *view {
	if was == nil {
		was = &view{}
	}
	v := &view{
		snapshot:    s,
		pods:        nextRows(was.pods, s.Pods()),
		nodes:       nextRows(was.nodes, s.Nodes()),
		members:     nextRows(was.members, s.Members()),
		shards:      nextRows(was.shards, s.Shards()),
		unavailable: nextRows(was.unavailable, s.Index().Unavailable),
		groups:      map[string]*rows[facts.Group]{},
	}
	v.placement = was.placement
	if was.placement == nil || was.shards != v.shards {
		v.placement = &placementTerms{}
	}
	for grouping, table := range s.Index().Groups {
		v.groups[grouping] = nextRows(was.groups[grouping], table)
	}
	return v
}

// rows is one table as terms.
type rows[V any] struct {
	table *facts.Table[V]

	mu sync.Mutex
	// terms caches single rows. Unchanged rows carry over from the previous table.
	terms map[string]rowTerm[V]
	all   *ast.Term
}

type rowTerm[V any] struct {
	row  *V
	term *ast.Term
}

// nextRows returns the rows of a table, with the cached terms of was that are still valid. was may be nil.
func nextRows[V any](was *rows[V], table *facts.Table[V]) *rows[V] {
	if was == nil {
		return &rows[V]{table: table, terms: map[string]rowTerm[V]{}}
	}
	if was.table == table {
		return was
	}
	was.mu.Lock()
	defer was.mu.Unlock()
	r := &rows[V]{table: table, terms: make(map[string]rowTerm[V], len(was.terms))}
	for name, t := range was.terms {
		if table.Get(name) == t.row {
			r.terms[name] = t
		}
	}
	return r
}

// termOfRow returns one row's term, or nil if there is no such row.
func (r *rows[V]) termOfRow(name string) *ast.Term {
	row := r.table.Get(name)
	if row == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.encodeRow(name, row)
}

// encodeRow returns a row's term from the cache, or encodes it. The caller holds r.mu.
func (r *rows[V]) encodeRow(name string, row *V) *ast.Term {
	if known, ok := r.terms[name]; ok {
		return known.term
	}
	term := encodeTerm(row)
	r.terms[name] = rowTerm[V]{row: row, term: term}
	return term
}

// tableTerm returns the whole table as an object. The first call encodes every row.
func (r *rows[V]) tableTerm() *ast.Term {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all == nil {
		pairs := make([][2]*ast.Term, 0, r.table.Len())
		for name, row := range r.table.All() {
			pairs = append(pairs, [2]*ast.Term{ast.StringTerm(name), r.encodeRow(name, row)})
		}
		r.all = ast.ObjectTerm(pairs...)
	}
	return r.all
}

// readFact returns the term at data.facts.<path>, or nil if nothing is there.
func (v *view) readFact(path []string) *ast.Term {
	if len(path) == 0 {
		return ast.NewTerm(v.wholeFacts())
	}
	tail := path[1:]
	switch path[0] {
	case "pods":
		return readRows(v.pods, tail)
	case "nodes":
		return readRows(v.nodes, tail)
	case "members":
		return readRows(v.members, tail)
	case "shards":
		return readRows(v.shards, tail)
	case "index":
		return v.readIndex(tail)
	case "raw":
		return v.readRaw(tail)
	default:
		return termAt(v.uncachedPart(path[0]), tail)
	}
}

func (v *view) readIndex(path []string) *ast.Term {
	if len(path) == 0 {
		return v.indexTerm()
	}
	tail := path[1:]
	switch path[0] {
	case "pods":
		return termAt(ast.InternedTerm(v.snapshot.Index().Pods), tail)
	case "unavailable":
		return readRows(v.unavailable, tail)
	case placementKey:
		if len(tail) > 0 {
			return termAt(v.placement.termOfPod(v.snapshot, tail[0]), tail[1:])
		}
	case "groups":
		if len(tail) == 0 {
			return v.groupsTerm()
		}
		if g := v.groups[tail[0]]; g != nil {
			return readRows(g, tail[1:])
		}
	}
	return nil
}

// readRows returns the term at a path in a table. A nil table is unknown, which differs from empty.
func readRows[V any](r *rows[V], path []string) *ast.Term {
	if r.table == nil {
		return nil
	}
	if len(path) == 0 {
		return r.tableTerm()
	}
	return termAt(r.termOfRow(path[0]), path[1:])
}

// termAt returns the term at a path of keys and indices below t, or nil.
func termAt(t *ast.Term, path []string) *ast.Term {
	for _, key := range path {
		if t == nil {
			return nil
		}
		switch here := t.Value.(type) {
		case ast.Object:
			t = here.Get(ast.StringTerm(key))
		case *ast.Array:
			t = elementAt(here, key)
		default:
			return nil
		}
	}
	return t
}

// uncachedPart returns a part of data.facts that is small enough to encode at each read, or nil for an unknown name.
func (v *view) uncachedPart(name string) *ast.Term {
	switch name {
	case "version":
		return ast.StringTerm(v.snapshot.Version())
	case "election":
		return encodeTerm(v.snapshot.Election())
	case "collectors":
		pairs := make([][2]*ast.Term, 0, len(v.snapshot.Collectors()))
		for name, c := range v.snapshot.Collectors() {
			pairs = append(pairs, [2]*ast.Term{ast.StringTerm(name), encodeTerm(&c.Collector)})
		}
		return ast.ObjectTerm(pairs...)
	}
	return nil
}

// readRaw encodes only the part of a collector's raw facts that is read. The whole may have an entry for each pod.
func (v *view) readRaw(path []string) *ast.Term {
	if len(path) < 2 {
		v.rawOnce.Do(func() { v.raw = ast.NewTerm(ast.MustInterfaceToValue(rawOf(v.snapshot))) })
		return termAt(v.raw, path)
	}
	var here any = rawOf(v.snapshot)
	for i, key := range path {
		object, ok := here.(map[string]any)
		if !ok {
			return termAt(ast.NewTerm(ast.MustInterfaceToValue(here)), path[i:])
		}
		here, ok = object[key]
		if !ok {
			return nil
		}
	}
	return ast.NewTerm(ast.MustInterfaceToValue(here))
}

func rawOf(s *facts.Snapshot) map[string]any {
	if raw := s.Raw(); raw != nil {
		return raw
	}
	return map[string]any{}
}

func (v *view) groupsTerm() *ast.Term {
	pairs := make([][2]*ast.Term, 0, len(v.groups))
	for grouping, r := range v.groups {
		pairs = append(pairs, [2]*ast.Term{ast.StringTerm(grouping), r.tableTerm()})
	}
	return ast.ObjectTerm(pairs...)
}

func (v *view) indexTerm() *ast.Term {
	return ast.ObjectTerm(
		[2]*ast.Term{ast.StringTerm("pods"), ast.InternedTerm(v.snapshot.Index().Pods)},
		[2]*ast.Term{ast.StringTerm("unavailable"), readRows(v.unavailable, nil)},
		[2]*ast.Term{ast.StringTerm("groups"), v.groupsTerm()},
	)
}

// wholeFacts returns all of data.facts, for the rare rule that reads it as a whole.
func (v *view) wholeFacts() ast.Object {
	whole := ast.NewObject()
	for _, name := range []string{"version", "pods", "nodes", "members", "shards", "election", "collectors", "raw", "index"} {
		if t := v.readFact([]string{name}); t != nil {
			whole.Insert(ast.StringTerm(name), t)
		}
	}
	return whole
}
