package collect

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/agnivade/levenshtein"
)

var (
	placeholder       = regexp.MustCompile(`\{[A-Za-z_]+\}`)
	knownPlaceholders = []string{"application", "namespace"}
)

// Placeholders returns a warning for each likely misspelling of {application} or {namespace}, such as {app} or {ns}.
// Other words in braces may be intended, as in route="/users/{id}".
func Placeholders(at, text string) (doubts []string) {
	for _, found := range placeholder.FindAllString(text, -1) {
		word := strings.ToLower(strings.Trim(found, "{}"))
		for _, name := range knownPlaceholders {
			if found == "{"+name+"}" {
				continue
			}
			if isAbbreviationOf(word, name) || levenshtein.ComputeDistance(word, name) <= 2 {
				doubts = append(doubts, fmt.Sprintf("%s: %s stays as it is; did you mean {%s}?", at, found, name))
			}
		}
	}
	return doubts
}

// isAbbreviationOf reports whether a word is the name with some letters left out.
func isAbbreviationOf(word, name string) bool {
	for _, letter := range name {
		word = strings.TrimPrefix(word, string(letter))
	}
	return word == ""
}
