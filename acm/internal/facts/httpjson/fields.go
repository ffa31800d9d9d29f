package httpjson

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"assent.dev/assent/acm/internal/model/facts"
)

var (
	memberFields   = fieldsOf(reflect.TypeFor[facts.Member](), "unknown", "error", "needs_rebuild", "unsaved")
	shardFields    = fieldsOf(reflect.TypeFor[mappedShard]())
	electionFields = fieldsOf(reflect.TypeFor[leadership]())
)

// fieldsOf returns the JSON names of a struct's fields, sorted, except the given ones.
func fieldsOf(t reflect.Type, except ...string) []string {
	var names []string
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		if name != "-" && !slices.Contains(except, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func noSuchField(known []string) string { return "no such field; known: " + strings.Join(known, ", ") }

// checkFields rejects a mapping that spells out a field which is not among the known ones.
// If keyed is true, the mapping's result is an object with one fact for each name, and each of those is checked.
func (m Mapping) checkFields(path string, keyed bool, known []string) error {
	result := shapeOf(m.query)
	if result == nil {
		return nil
	}
	found := []*facts.Shape{result}
	if keyed {
		found = append(slices.Collect(maps.Values(result.Keys)), result.Rows)
	}
	for _, fact := range found {
		if fact == nil {
			continue
		}
		for _, field := range slices.Sorted(maps.Keys(fact.Keys)) {
			isReasonOfMember := field == "unknown" && slices.Equal(known, memberFields) && fact.Keys[field].Has("shards")
			if !slices.Contains(known, field) && !isReasonOfMember {
				return fmt.Errorf("%s.%s: %s", path, field, noSuchField(known))
			}
		}
	}
	return nil
}

// shapeOf returns the keys of the objects that a jq query results in, or nil if the query computes them.
func shapeOf(q *gojq.Query) *facts.Shape {
	switch {
	case q == nil:
		return nil
	case q.Term != nil:
		return shapeOfTerm(q.Term)
	case q.Op == gojq.OpPipe:
		return shapeOf(q.Right)
	case q.Op == gojq.OpAdd || q.Op == gojq.OpMul || q.Op == gojq.OpAlt:
		return shapeOf(q.Left).Join(shapeOf(q.Right))
	}
	return nil
}

// keyedByName returns the shape of an object whose keys are names, and whose values have the given shape. row may be nil.
func keyedByName(row *facts.Shape) *facts.Shape {
	return &facts.Shape{Rows: cmp.Or(row, &facts.Shape{Open: true})}
}

func shapeOfTerm(t *gojq.Term) *facts.Shape {
	if len(t.SuffixList) > 0 {
		return nil // The result is only a part of the term.
	}
	switch t.Type {
	case gojq.TermTypeQuery:
		return shapeOf(t.Query)
	case gojq.TermTypeIf:
		either := shapeOf(t.If.Then).Join(shapeOf(t.If.Else))
		for _, other := range t.If.Elif {
			either = either.Join(shapeOf(other.Then))
		}
		return either
	case gojq.TermTypeFunc:
		if (t.Func.Name == "map_values" || t.Func.Name == "map") && len(t.Func.Args) == 1 {
			return keyedByName(shapeOf(t.Func.Args[0]))
		}
	case gojq.TermTypeObject:
		object := &facts.Shape{Keys: map[string]*facts.Shape{}}
		for _, pair := range t.Object.KeyVals {
			switch {
			case pair.Key != "":
				object.Keys[strings.TrimPrefix(pair.Key, "$")] = shapeOf(pair.Val)
			case pair.KeyString != nil && pair.KeyString.Queries == nil:
				object.Keys[pair.KeyString.Str] = shapeOf(pair.Val)
			default:
				object.Open = true
			}
		}
		return object
	}
	return nil
}

// Member returns which fields the members will have with these settings, as far as the mappings spell them out.
func Member(settings map[string]any) *facts.Shape {
	s, err := Parse(settings)
	if err != nil {
		return nil
	}
	if s.Pod != nil && s.Pod.Member.query != nil {
		// Whatever the mapping gives, two fields are known for a pod that does not run, and an expired certificate is a condition.
		return s.mappedFields().Join(facts.ShapeOf("healthy", "caught_up", "condition"))
	}
	return s.mappedFields()
}

// mappedFields returns the members' fields that any mapping gives.
func (s *Settings) mappedFields() *facts.Shape {
	all := &facts.Shape{}
	if s.Pod != nil && s.Pod.Member.query != nil {
		all = all.Join(shapeOf(s.Pod.Member.query))
	} else if s.Cluster != nil && s.Cluster.Members.query != nil {
		all = all.Join(rowShape(s.Cluster.Members.query))
	}
	if s.Members.query != nil {
		all = all.Join(rowShape(s.Members.query))
	}
	if all != nil {
		delete(all.Keys, "unknown") // it has more keys than a mapping gives
	}
	return all
}

// rowShape returns the joined shape of all values of the object that a query results in, or nil if that is unknown.
func rowShape(q *gojq.Query) *facts.Shape {
	rows := shapeOf(q)
	if rows == nil || rows.Open {
		return nil
	}
	all := cmp.Or(rows.Rows, &facts.Shape{})
	for _, row := range rows.Keys {
		all = all.Join(row)
	}
	return all
}

// Gives reports whether these settings may give a fact: "shards", "election", or a field of running members. Invalid settings give true.
func Gives(settings map[string]any, fact string) bool {
	s, err := Parse(settings)
	switch {
	case err != nil:
		return true
	case fact == "shards":
		fromCluster := s.Cluster != nil && s.Cluster.Shards.query != nil
		return fromCluster || s.mergesShards()
	case fact == "election":
		fromCluster := s.Cluster != nil && s.Cluster.Election.query != nil
		return fromCluster || s.mappedFields().Has("role")
	}
	return s.mappedFields().Has(fact)
}

// Raw returns which keys data.facts.raw.http will have with these settings, as far as the mappings spell them out.
func Raw(settings map[string]any) *facts.Shape {
	s, err := Parse(settings)
	if err != nil {
		return nil
	}
	raw := &facts.Shape{Keys: map[string]*facts.Shape{"unknown": nil}}
	for name, q := range s.More {
		if q.Raw.query == nil {
			continue
		}
		shape := shapeOf(q.Raw.query)
		if q.Each != "" {
			shape = keyedByName(shape) // by item
		}
		if q.isPerPod() {
			shape = keyedByName(shape)
			shape.ByPod = true
		}
		raw.Keys[name] = shape
	}
	if s.Cluster != nil && s.Cluster.Raw.query != nil {
		raw = raw.Join(shapeOf(s.Cluster.Raw.query))
	}
	if s.Pod != nil && s.Pod.Raw.query != nil {
		if raw.Open {
			return nil // A name may be a pod's, or one that the cluster gives.
		}
		raw.ByPod = raw.Rows == nil // The cluster's mapping may give rows too.
		raw.Rows = cmp.Or(shapeOf(s.Pod.Raw.query), &facts.Shape{Open: true})
	}
	return raw
}
