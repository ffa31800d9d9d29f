package facts

import (
	"maps"
	"slices"
)

// Cause is a collector's reason why a fact is unknown.
type Cause struct {
	// Path is where data.facts has Value, which is a text or an object of texts.
	Path  []string
	Value any
}

// String returns the text, or the first of several by key. It returns "" for the zero Cause.
func (c Cause) String() string {
	if rows, ok := c.Value.(map[string]any); ok && len(rows) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(rows)))
		return first + ": " + Cause{Value: rows[first]}.String()
	}
	text, _ := c.Value.(string)
	return text
}

// CauseOf returns why nothing is at a path below data.facts, or the zero Cause. find returns the value at a path, or nil.
// It tries the places where collectors record such reasons, the most specific first.
func CauseOf(path, collectors []string, find func(path ...string) any) Cause {
	var places [][]string
	unknown := func(collector string, keys ...string) []string {
		return append([]string{"raw", collector, "unknown"}, keys...)
	}
	switch {
	case len(path) == 0:
	case path[0] == "raw" && len(path) > 1:
		collector, keys := path[1], path[2:]
		if at := unknown(collector, keys...); find(at...) != nil {
			return Cause{Path: at, Value: find(at...)}
		}
		for n := len(keys) - 1; n > 0; n-- {
			places = append(places, unknown(collector, keys[:n]...))
		}
		if len(keys) > 0 && find("raw", collector, keys[0]) == nil {
			places = append(places, unknown(collector, "cluster"), unknown(collector, "raw"))
		}
		places = append(places, []string{"collectors", collector, "error"})
	case path[0] == "members" || path[0] == "shards" || path[0] == "election":
		if path[0] == "members" && len(path) > 2 {
			places = append(places, []string{"members", path[1], "unknown", path[2]})
		}
		for _, collector := range collectors {
			places = append(places, unknown(collector, path[0]), unknown(collector, "cluster"))
		}
	}
	for _, at := range places {
		if text, _ := find(at...).(string); text != "" {
			return Cause{Path: at, Value: text}
		}
	}
	return Cause{}
}

// CauseOf returns why the snapshot has nothing at a path, or the zero Cause.
func (s *Snapshot) CauseOf(path []string) Cause {
	return CauseOf(path, slices.Sorted(maps.Keys(s.raw)), func(at ...string) any {
		if c := s.collectors[at[1]]; at[0] == "collectors" && c != nil {
			return c.Error
		}
		if m := s.members.Get(at[1]); at[0] == "members" && m != nil {
			return m.Unknown[at[3]]
		}
		var value any = map[string]any{"raw": s.raw}
		for _, key := range at {
			rows, _ := value.(map[string]any)
			value = rows[key]
		}
		return value
	})
}
