package testcheck

import (
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/open-policy-agent/opa/v1/ast"

	"assent.dev/assent/acm/internal/facts/httpjson"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
)

// In jq a missing key is null, so a misspelled key looks like one that the server leaves out. Only real answers tell them apart.

// misspelledKeys returns a warning for each key that a team's mappings read and no recorded answer has, if one has a similar key that
// no mapping reads.
func misspelledKeys(b *compile.Bundle) (warnings bundle.Problems) {
	const collector = "http"
	recorded := map[string]bool{}
	for _, recording := range b.RecordingsByName() {
		answers, _ := bundle.ObjectIn(recording)["answers"].([]any)
		for _, answer := range answers {
			addKeys(recorded, bundle.ObjectIn(answer)["body"])
		}
	}
	if len(recorded) == 0 {
		return nil
	}
	own := b.Manifest.Collectors[collector]
	shipped := compile.ShippedSettings(b.Manifest.Policy).Manifest.Collectors[collector]
	read := httpjson.KeysRead(own.Given())
	readByShipped := httpjson.KeysRead(shipped.Given())
	unread := slices.DeleteFunc(sortedKeys(recorded), func(key string) bool { return slices.Contains(read, key) })
	for _, key := range read {
		similar := slices.IndexFunc(unread, func(other string) bool { return isMisspelling(key, other) })
		if similar >= 0 && !recorded[key] && !slices.Contains(readByShipped, key) {
			warnings.AddOnce(&ast.Location{File: b.Folder}, "a mapping reads the key %q, which no recorded answer has; did you mean %q? "+
				"If the key is right, record an answer that has it", key, unread[similar])
		}
	}
	return warnings
}

// addKeys adds the keys of all objects in a decoded answer.
func addKeys(keys map[string]bool, value any) {
	list, _ := value.([]any)
	for _, inner := range list {
		addKeys(keys, inner)
	}
	for key, inner := range bundle.ObjectIn(value) {
		keys[key] = true
		addKeys(keys, inner)
	}
}

var withoutSeparators = strings.NewReplacer("_", "", "-", "")

// isMisspelling reports whether two keys differ only in case and separators, and in one letter or the order of two.
// Short keys are often that close by chance.
func isMisspelling(key, other string) bool {
	const minLength = 5
	a := []rune(strings.ToLower(withoutSeparators.Replace(key)))
	b := []rune(strings.ToLower(withoutSeparators.Replace(other)))
	distance := levenshtein.ComputeDistance(string(a), string(b))
	slices.Sort(a)
	slices.Sort(b)
	isSwap := distance == 2 && slices.Equal(a, b)
	return distance == 0 || (max(len(a), len(b)) >= minLength && (distance == 1 || isSwap))
}
