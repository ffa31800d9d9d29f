package facts

import (
	"encoding/json"
	"hash/maphash"
	"iter"
	"maps"
	"reflect"
	"slices"
)

// buckets is how many parts a large Table has. One change copies one part: at 100,000 rows about 400
// entries, at 100 rows one or two.
const buckets = 256

// maxInOnePart is up to how many rows a Table has a single part. Most applications are that small.
const maxInOnePart = 16

// Table is an immutable map from name to row in two levels, so that changing one row shares all
// other parts with the table before. A nil *Table means unknown; its methods behave as if empty.
type Table[V any] struct {
	parts []map[string]*V
	size  int
}

// Get returns the row, or nil if there is none. The row must not be changed.
func (t *Table[V]) Get(name string) *V {
	if t.Len() == 0 {
		return nil
	}
	return t.parts[t.partIndex(name)][name]
}

// Len returns the number of rows.
func (t *Table[V]) Len() int {
	if t == nil {
		return 0
	}
	return t.size
}

// All yields every row, in no particular order.
func (t *Table[V]) All() iter.Seq2[string, *V] {
	return func(yield func(string, *V) bool) {
		if t == nil {
			return
		}
		for _, part := range t.parts {
			for name, row := range part {
				if !yield(name, row) {
					return
				}
			}
		}
	}
}

// changedRows yields the old and the new row of each name whose pointer differs between two tables. A nil row is absent from its table.
func changedRows[V any](before, after *Table[V]) iter.Seq2[string, [2]*V] {
	if before == nil {
		before = &Table[V]{}
	}
	if after == nil {
		after = &Table[V]{}
	}
	return func(yield func(string, [2]*V) bool) {
		if len(before.parts) != len(after.parts) {
			yieldChangedRows(maps.Collect(before.All()), maps.Collect(after.All()), yield)
			return
		}
		for i, now := range after.parts {
			was := before.parts[i]
			// A part that did not change is the very same map.
			if reflect.ValueOf(was).Pointer() == reflect.ValueOf(now).Pointer() {
				continue
			}
			if !yieldChangedRows(was, now, yield) {
				return
			}
		}
	}
}

// yieldChangedRows yields the changed rows of one part. It returns false if yield has stopped the iteration.
func yieldChangedRows[V any](was, now map[string]*V, yield func(string, [2]*V) bool) bool {
	countIfNoneRemoved := len(was)
	for name, row := range now {
		old := was[name]
		if old == nil {
			countIfNoneRemoved++
		}
		if old != row && !yield(name, [2]*V{old, row}) {
			return false
		}
	}
	if countIfNoneRemoved == len(now) {
		return true
	}
	for name, old := range was {
		if now[name] == nil && !yield(name, [2]*V{old, nil}) {
			return false
		}
	}
	return true
}

// MarshalJSON writes an object keyed by name.
func (t *Table[V]) MarshalJSON() ([]byte, error) {
	return json.Marshal(maps.Collect(t.All()))
}

// editor builds the next table from one that is published. A part is copied at its first change.
type editor[V any] struct {
	base  *Table[V]
	next  *Table[V]
	owned [buckets]bool
}

func editTable[V any](base *Table[V]) *editor[V] { return &editor[V]{base: base} }

func (e *editor[V]) getRow(name string) *V {
	if e.next != nil {
		return e.next.Get(name)
	}
	return e.base.Get(name)
}

// setRow stores a row, or removes it if row is nil. It splits the table into parts once it exceeds maxInOnePart.
func (e *editor[V]) setRow(name string, row *V) {
	old := e.getRow(name)
	if old == row {
		return
	}
	part := e.mutablePart(name)
	if row == nil {
		delete(part, name)
		e.next.size--
		return
	}
	if old == nil {
		e.next.size++
	}
	part[name] = row
	if len(e.next.parts) == 1 && len(part) > maxInOnePart {
		e.next.parts = make([]map[string]*V, buckets)
		e.owned[0] = false
		for moved, row := range part {
			e.mutablePart(moved)[moved] = row
		}
	}
}

// mutablePart returns the part that a name belongs to, ready to be changed. It copies the part on the first call.
func (e *editor[V]) mutablePart(name string) map[string]*V {
	switch {
	case e.next != nil:
	case e.base.Len() == 0:
		e.next = &Table[V]{parts: make([]map[string]*V, 1)}
	default:
		e.next = &Table[V]{parts: slices.Clone(e.base.parts), size: e.base.size}
	}
	b := e.next.partIndex(name)
	if !e.owned[b] {
		part := make(map[string]*V, len(e.next.parts[b])+1)
		maps.Copy(part, e.next.parts[b])
		e.next.parts[b] = part
		e.owned[b] = true
	}
	return e.next.parts[b]
}

// buildTable returns the edited table, or the original if nothing has changed. It returns an empty table in place of nil.
func (e *editor[V]) buildTable() *Table[V] {
	switch {
	case e.next != nil:
		return e.next
	case e.base != nil:
		return e.base
	default:
		return &Table[V]{}
	}
}

var seed = maphash.MakeSeed()

// partIndex returns the position in parts of the part that a name belongs to.
func (t *Table[V]) partIndex(name string) int {
	if len(t.parts) == 1 {
		return 0
	}
	return int(maphash.String(seed, name) % buckets)
}
