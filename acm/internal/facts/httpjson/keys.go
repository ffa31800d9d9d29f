package httpjson

import (
	"maps"
	"reflect"
	"slices"

	"github.com/itchyny/gojq"
)

// KeysRead returns the keys that the mappings of answers name, sorted, and as often as they do. It returns none for invalid settings.
func KeysRead(settings map[string]any) (keys []string) {
	s, err := Parse(settings)
	if err != nil {
		return nil
	}
	for _, m := range s.mappingsOfAnswers() {
		keys = append(keys, keysIn(m.query)...)
		walkSyntax(reflect.ValueOf(m.query), func(node any) bool {
			if pair, isPair := node.(*gojq.ObjectKeyVal); isPair && pair.Val == nil { // as in {free}
				keys = append(keys, nameOf(pair))
			}
			return true
		})
	}
	isOfEntry := func(key string) bool { return key == "key" || key == "value" } // of to_entries
	keys = slices.DeleteFunc(keys, isOfEntry)
	slices.Sort(keys)
	return keys
}

// mappingsOfAnswers returns all mappings but members, which reads the results of the others.
func (s *Settings) mappingsOfAnswers() (all []Mapping) {
	if p := s.Pod; p != nil {
		all = slices.AppendSeq(append(all, p.Member, p.Shards, p.Raw), maps.Values(p.Status))
	}
	if c := s.Cluster; c != nil {
		all = slices.AppendSeq(append(all, c.Members, c.Shards, c.Election, c.Raw), maps.Values(c.Status))
	}
	for _, r := range s.More {
		all = slices.AppendSeq(append(all, r.Raw, r.Shards), maps.Values(r.Status))
	}
	return all
}
