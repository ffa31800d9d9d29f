package httpjson

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/itchyny/gojq"

	"assent.dev/assent/acm/internal/model/facts"
)

// In jq a missing key is null, so `.State == "ok"` is false once a server has renamed that key. That is a guess, and no fact.
// This file finds the keys that a mapping relies on, so that their absence makes the field unknown.

// guessableFields are the fields of a member that a missing key could falsify.
var guessableFields = []string{"healthy", "caught_up", "voter", "condition"}

// keyRead is a key of the answer that a mapping reads for a member's field.
type keyRead struct {
	key string
	// resultIfMissing is the field's value that counts as a guess if the answer lacks the key.
	// It is true if the key is compared with != to a text or a number, and false for any other use.
	resultIfMissing bool
}

// forgetGuesses makes a member's boolean unknown if the answer lacks a key that it reads, and its value is that key's resultIfMissing.
// So it keeps a true that follows from a missing key in another way, as in `.sealed | not`.
// A condition that reads a missing key is dropped, and its member is not known to be healthy.
func (m Mapping) forgetGuesses(member *facts.Member, a answer) {
	if a.mappedByStatus {
		return
	}
	for field, value := range map[string]**bool{"healthy": &member.Healthy, "caught_up": &member.CaughtUp, "voter": &member.Voter} {
		for _, read := range m.reads[field] {
			mayBeGuess := *value != nil && **value == read.resultIfMissing
			if !mayBeGuess || hasKey(a.value, read.key) {
				continue
			}
			*value = nil
			member.Unknown[field] = a.describeMissing(read.key)
		}
	}
	for _, read := range m.reads["condition"] {
		if member.Condition == nil || hasKey(a.value, read.key) {
			continue
		}
		member.Condition = nil
		member.Unknown["condition"] = a.describeMissing(read.key)
		if member.Healthy == nil || *member.Healthy {
			member.Healthy = nil
			member.Unknown["healthy"] = a.describeMissing(read.key)
		}
	}
}

func (a answer) describeMissing(key string) string {
	return fmt.Sprintf("%s %.300s: the answer has no field %q; if that is optional, give it a default with //", a.method, a.url, key)
}

// hasKey reports whether any object in a decoded answer has the key.
func hasKey(value any, key string) bool {
	switch v := value.(type) {
	case map[string]any:
		if _, found := v[key]; found {
			return true
		}
		for _, inner := range v {
			if hasKey(inner, key) {
				return true
			}
		}
	case []any:
		return slices.ContainsFunc(v, func(inner any) bool { return hasKey(inner, key) })
	}
	return false
}

// readsOf returns the keys that a query reads for each of the guessableFields.
// It leaves out keys whose absence the query handles, with // or a comparison with null, and keys of objects that the query builds itself.
func readsOf(query *gojq.Query) map[string][]keyRead {
	optional := map[string]bool{"key": true, "value": true} // of to_entries
	built := map[string]int{}
	var pairs []*gojq.ObjectKeyVal
	walkSyntax(reflect.ValueOf(query), func(node any) bool {
		switch n := node.(type) {
		case *gojq.Query:
			for _, key := range keysWithDefault(n) {
				optional[key] = true
			}
		case *gojq.ObjectKeyVal:
			if n.Val != nil {
				built[nameOf(n)]++
			}
			if slices.Contains(guessableFields, nameOf(n)) {
				pairs = append(pairs, n)
			}
		}
		return true
	})
	reads := map[string][]keyRead{}
	for _, pair := range pairs {
		for _, read := range append(readsIn(pair.Val), readsAround(query, pair)...) {
			// The query builds the member's own fields once, at the end. The answer may have keys of the same names, so that once does not count.
			timesBuilt := built[read.key]
			if slices.Contains(memberFields, read.key) {
				timesBuilt--
			}
			if !optional[read.key] && timesBuilt <= 0 {
				reads[nameOf(pair)] = append(reads[nameOf(pair)], read)
			}
		}
	}
	return reads
}

// readsAround returns the keys outside of a pair on which its value depends: those in the conditions of each `if` around it, and those
// that its variables are bound to.
func readsAround(query *gojq.Query, pair *gojq.ObjectKeyVal) (reads []keyRead) {
	walkSyntax(reflect.ValueOf(query), func(node any) bool {
		switch n := node.(type) {
		case *gojq.If:
			if containsNode(n, func(inner any) bool { return inner == pair }) {
				reads = append(reads, plainReads(keysIn(n.Cond))...)
				for _, branch := range n.Elif {
					reads = append(reads, plainReads(keysIn(branch.Cond))...)
				}
			}
		case *gojq.Query:
			for _, pattern := range n.Patterns {
				reads = append(reads, plainReads(keysBound(n.Left, pattern, pair.Val))...)
			}
		}
		return true
	})
	return reads
}

// keysBound returns the keys behind those variables of `source as pattern` that an expression uses.
func keysBound(source *gojq.Query, pattern *gojq.Pattern, expression *gojq.Query) (keys []string) {
	uses := func(variable string) bool {
		return variable != "" && containsNode(expression, func(node any) bool {
			call, isCall := node.(*gojq.Func)
			return isCall && call.Name == variable
		})
	}
	if uses(pattern.Name) {
		return keysIn(source)
	}
	for _, field := range pattern.Object {
		if uses(field.Key) || (field.Val != nil && uses(field.Val.Name)) {
			keys = append(keys, strings.TrimPrefix(field.Key, "$"))
		}
	}
	return keys
}

func plainReads(keys []string) (reads []keyRead) {
	for _, key := range keys {
		reads = append(reads, keyRead{key: key})
	}
	return reads
}

// containsNode reports whether a part of a query has a node for which fits is true.
func containsNode(part any, fits func(node any) bool) (found bool) {
	walkSyntax(reflect.ValueOf(part), func(node any) bool {
		found = found || fits(node)
		return !found
	})
	return found
}

// nameOf returns the key that a pair writes, or "" if that is computed.
func nameOf(pair *gojq.ObjectKeyVal) string {
	if pair.KeyString != nil {
		return pair.KeyString.Str
	}
	return strings.TrimPrefix(pair.Key, "$")
}

// keysWithDefault returns the keys on the left of //, and those that are compared with null.
func keysWithDefault(q *gojq.Query) []string {
	isEquality := q.Op == gojq.OpEq || q.Op == gojq.OpNe
	switch {
	case q.Op == gojq.OpAlt, isEquality && isLiteral(q.Right, gojq.TermTypeNull):
		return keysIn(q.Left)
	case isEquality && isLiteral(q.Left, gojq.TermTypeNull):
		return keysIn(q.Right)
	}
	return nil
}

// readsIn returns all keys in an expression, and again those that it compares with != to a text or a number.
// Such a comparison does not count in a function's argument, which may run for each entry of an empty list.
func readsIn(q *gojq.Query) (reads []keyRead) {
	reads = plainReads(keysIn(q))
	walkSyntax(reflect.ValueOf(q), func(node any) bool {
		switch n := node.(type) {
		case *gojq.Func, *gojq.Array:
			return false
		case *gojq.Query:
			if n.Op == gojq.OpNe && isLiteral(n.Right, gojq.TermTypeString, gojq.TermTypeNumber) {
				for _, key := range keysIn(n.Left) {
					reads = append(reads, keyRead{key: key, resultIfMissing: true})
				}
			}
		}
		return true
	})
	return reads
}

// keysIn returns the keys that an expression names, as .key or ."key" or .["key"].
func keysIn(q *gojq.Query) (keys []string) {
	walkSyntax(reflect.ValueOf(q), func(node any) bool {
		if index, isIndex := node.(*gojq.Index); isIndex {
			keys = append(keys, keyOf(index)...)
		}
		return true
	})
	return keys
}

// keyOf returns the key of an index as a list of one, or none if that is computed.
func keyOf(index *gojq.Index) []string {
	switch {
	case index.Name != "":
		return []string{index.Name}
	case index.Str != nil && index.Str.Queries == nil:
		return []string{index.Str.Str}
	case isLiteral(index.Start, gojq.TermTypeString) && index.Start.Term.Str.Queries == nil:
		return []string{index.Start.Term.Str.Str}
	}
	return nil
}

func isLiteral(q *gojq.Query, types ...gojq.TermType) bool {
	return q != nil && q.Term != nil && slices.Contains(types, q.Term.Type)
}
