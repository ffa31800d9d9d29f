package facts

import (
	"cmp"
	"maps"
	"slices"
)

// Shape describes which keys an object will have, as far as a manifest spells them out. A nil Shape allows anything.
type Shape struct {
	// Keys are the keys that are spelled out, with the shape of each value.
	Keys map[string]*Shape
	// Rows is the shape of the values under all other keys, if those are names such as pod names. Otherwise it is nil.
	Rows *Shape
	// ByPod is true if the name of each row is a pod's.
	ByPod bool
	// Open says that there may be other keys.
	Open bool
}

// ShapeOf returns a shape that allows these keys, and anything below them.
func ShapeOf(keys ...string) *Shape {
	s := &Shape{Keys: map[string]*Shape{}}
	for _, key := range keys {
		s.Keys[key] = nil
	}
	return s
}

// Missing returns the position of the path's first key that can never exist, and the keys that can exist there.
// The position is -1 if the shape rules out no key. A computed key is "" in the path, and is taken for the name of a row.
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

// At returns the shape of the value at a path, or nil if that is unknown.
func (s *Shape) At(path []string) *Shape {
	for _, key := range path {
		if s == nil {
			return nil
		}
		below, there := s.Keys[key]
		if !there {
			below = s.Rows
		}
		s = below
	}
	return s
}

// Has reports whether the key may exist.
func (s *Shape) Has(key string) bool {
	at, _ := s.Missing([]string{key})
	return at < 0
}

// Join returns the shape of an object that may have the keys of both. If either is nil, the result is open.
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
