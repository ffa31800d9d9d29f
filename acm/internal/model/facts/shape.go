package facts

import (
	"cmp"
	"maps"
	"slices"
)

// Shape is which keys an object will have, as far as a manifest writes them out. Of a nil Shape nothing can be told.
type Shape struct {
	// Keys are those that are written out, with what is below them.
	Keys map[string]*Shape
	// Rows is what is below all other keys, where those are names of pods or the like; nil when there are none.
	Rows *Shape
	// Open says that there may be other keys.
	Open bool
}

// ShapeOf allows these keys, and anything below them.
func ShapeOf(keys ...string) *Shape {
	s := &Shape{Keys: map[string]*Shape{}}
	for _, key := range keys {
		s.Keys[key] = nil
	}
	return s
}

// Missing finds the first key of a path that is never there: its place, and the keys that may be there. The place is -1
// when nothing is missing, as far as can be told. A key that is computed is "": it is taken for the name of a row.
func (s *Shape) Missing(path []string) (at int, known []string) {
	for i, key := range path {
		if s == nil {
			return -1, nil
		}
		below, there := s.Keys[key]
		switch {
		case there:
		case s.Rows != nil:
			below = s.Rows
		case s.Open || key == "":
			return -1, nil
		default:
			return i, slices.Sorted(maps.Keys(s.Keys))
		}
		s = below
	}
	return -1, nil
}

// Has says whether the key may be there.
func (s *Shape) Has(key string) bool {
	at, _ := s.Missing([]string{key})
	return at < 0
}

// Join is the shape of what may have the keys of both.
func (s *Shape) Join(other *Shape) *Shape {
	if s == nil || other == nil {
		known := cmp.Or(s, other, &Shape{})
		return &Shape{Keys: known.Keys, Rows: known.Rows, Open: true}
	}
	joined := &Shape{Keys: maps.Clone(s.Keys), Rows: s.Rows, Open: s.Open || other.Open}
	if joined.Keys == nil {
		joined.Keys = map[string]*Shape{}
	}
	for key, below := range other.Keys {
		if same, both := joined.Keys[key]; both {
			below = same.Join(below)
		}
		joined.Keys[key] = below
	}
	if s.Rows != nil && other.Rows != nil {
		joined.Rows = s.Rows.Join(other.Rows)
	} else if other.Rows != nil {
		joined.Rows = other.Rows
	}
	return joined
}
