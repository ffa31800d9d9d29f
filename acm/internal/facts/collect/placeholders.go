package collect

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/agnivade/levenshtein"
)

var (
	placeholder = regexp.MustCompile(`\{[A-Za-z_]+\}`)
	known       = []string{"application", "namespace"}
)

// Placeholders warns of likely misspellings of {application} and {namespace}, such as {app} or {ns}. Other words in
// braces may be intended, as in route="/users/{id}".
func Placeholders(at, text string) (doubts []string) {
	for _, found := range placeholder.FindAllString(text, -1) {
		word := strings.ToLower(strings.Trim(found, "{}"))
		for _, name := range known {
			if found != "{"+name+"}" && (abbreviates(word, name) || levenshtein.ComputeDistance(word, name) <= 2) {
				doubts = append(doubts, fmt.Sprintf("%s: %s stays as it is; did you mean {%s}?", at, found, name))
			}
		}
	}
	return doubts
}

// abbreviates tells whether a word is a name with letters left out.
func abbreviates(word, name string) bool {
	for _, letter := range name {
		word = strings.TrimPrefix(word, string(letter))
	}
	return word == ""
}
