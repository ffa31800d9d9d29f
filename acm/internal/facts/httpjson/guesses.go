package httpjson

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"assent.dev/assent/acm/internal/model/facts"
)

// jq makes a value of almost anything: `.lag // 0` is 0 for a null, and `.state == "busy"` is false once the server has renamed that key.
// No rule can tell such a guess from a fact. This file finds the guesses by running the mappings on an empty answer.

// EachPod stands for the name of each pod in a path.
const EachPod = "{pod}"

// Guess is a value that a mapping gives although the answer lacks what it reads.
type Guess struct {
	// Setting names the mapping, such as pod.raw. Field is a key of its result, or "" for the whole.
	Setting, Field string
	Value          any
	// Keys are those that the field reads.
	Keys []string
	// RawPath is the value's path below facts.raw.http. It is nil for a member's field.
	RawPath []string

	code *gojq.Code
	// defaulted are the Keys whose absence the mapping expects.
	defaulted []string
}

// Guesses returns the guesses for raw facts, and those that say that a member is well. It returns none for invalid settings.
func Guesses(ctx context.Context, settings map[string]any) (all []Guess) {
	s, err := Parse(settings)
	if err != nil {
		return nil
	}
	add := func(setting string, m Mapping, byStatus StatusMappings, rawPath []string) {
		if _, isRewritten := byStatus["200"]; isRewritten || m.code == nil {
			return
		}
		for _, g := range m.guesses(ctx) {
			g.Setting = setting
			if rawPath != nil {
				g.RawPath = slices.Concat(rawPath, strings.Fields(g.Field))
			}
			if len(g.RawPath) > 0 || saysWell(g.Field, g.Value) {
				all = append(all, g)
			}
		}
	}
	if p := s.Pod; p != nil {
		add("pod.member", p.Member, p.Status, nil)
		add("pod.raw", p.Raw, p.Status, []string{EachPod})
	}
	if c := s.Cluster; c != nil {
		add("cluster.members", c.Members, c.Status, nil)
		add("cluster.raw", c.Raw, c.Status, []string{})
	}
	for _, name := range slices.Sorted(maps.Keys(s.More)) {
		r := s.More[name]
		path := []string{name}
		if r.Path != "" || strings.Contains(r.URL, EachPod) {
			path = append(path, EachPod)
		}
		add("more."+name+".raw", r.Raw, r.Status, path)
	}
	return all
}

// saysWell reports whether the value of a member's field lets a step go on. The value may also be whole members.
func saysWell(field string, value any) bool {
	switch field {
	case "healthy", "caught_up":
		return value == true
	case "lag", "connections", "requests_per_second":
		return gojq.Compare(value, 0) == 0
	}
	object, _ := value.(map[string]any)
	for key, inner := range object {
		isConstant := key == "healthy" // as it often is, and the whole mapping's keys cannot tell
		if !isConstant && saysWell(key, inner) {
			return true
		}
	}
	return false
}

func (m Mapping) guesses(ctx context.Context) (all []Guess) {
	byField, _ := m.fields() //nolint:errcheck // the whole program has compiled
	if len(byField) == 0 {
		byField = map[string]*gojq.Code{"": m.code}
	}
	for _, field := range slices.Sorted(maps.Keys(byField)) {
		g := Guess{Field: field, code: byField[field]}
		g.Keys, g.defaulted = keysOfField(m.query, field)
		for _, answer := range g.emptyAnswers() {
			g.Value = g.valueFor(ctx, answer)
			if g.Value != nil {
				all = append(all, g)
				break
			}
		}
	}
	return all
}

// emptyAnswers returns answers that say nothing. A default may be for the entries of a collection, so those get one empty entry.
func (g Guess) emptyAnswers() []any {
	empty := map[string]any{}
	switch {
	case len(g.Keys) == 0:
		return nil
	case g.defaulted == nil:
		return []any{empty}
	}
	collections := []any{map[string]any{EachPod: empty}, []any{empty}}
	var answers []any
	for _, key := range g.Keys {
		if !slices.Contains(g.defaulted, key) {
			answers = append(answers, map[string]any{key: collections[0]}, map[string]any{key: collections[1]})
		}
	}
	return slices.Concat([]any{empty}, answers, collections)
}

// valueFor returns the field's value for an answer, or nil.
func (g Guess) valueFor(ctx context.Context, answer any) any {
	value, _ := onlyResult(ctx, g.code, answer, variables{Pods: map[string]any{}}) //nolint:errcheck // then the fact is unknown
	if object, _ := value.(map[string]any); g.Field != "" {
		value = object[g.Field]
	}
	return facts.Known(value)
}

// keysOfField returns the keys that a query reads, without those for other fields of its result. It also returns those that have a default.
func keysOfField(query *gojq.Query, field string) (keys, defaulted []string) {
	result := query
	for result.Op == gojq.OpPipe {
		result = result.Right
	}
	walkSyntax(reflect.ValueOf(query), func(node any) bool {
		switch n := node.(type) {
		case *gojq.ObjectKeyVal:
			return field == "" || nameOf(n) == field || !slices.Contains(result.Term.Object.KeyVals, n)
		case *gojq.Index:
			keys = append(keys, keyOf(n)...)
		case *gojq.Query:
			defaulted = append(defaulted, keysWithDefault(n)...)
		}
		return true
	})
	slices.Sort(keys)
	return slices.Compact(keys), defaulted
}

// IsTried reports whether recorded answers show that the guess is meant. One must give another value, so the mapping reads the right keys.
// If the mapping has a default, an answer to the same request must need it. answers has the decoded bodies by request.
func (g Guess) IsTried(ctx context.Context, answers map[string][]any) bool {
	givesAnother := func(answer any) bool {
		value := g.valueFor(ctx, answer)
		return value != nil && gojq.Compare(value, g.Value) != 0
	}
	needsDefault := func(answer any) bool {
		return slices.ContainsFunc(g.defaulted, func(key string) bool { return !hasValue(answer, key) })
	}
	for _, bodies := range answers {
		if slices.ContainsFunc(bodies, givesAnother) && (g.defaulted == nil || slices.ContainsFunc(bodies, needsDefault)) {
			return true
		}
	}
	return false
}

// hasValue is hasKey for a key that is not null.
func hasValue(answer any, key string) bool { return hasKey(facts.Known(answer), key) }
