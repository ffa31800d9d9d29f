package ask

import (
	"math"
	"strconv"
	"strings"
)

// Fields parses an answer whose lines have a name, a separator and a value.
func Fields(text, separator string) map[string]string {
	found := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, separator); ok {
			found[strings.TrimSpace(name)] = strings.TrimSpace(value)
		}
	}
	return found
}

// Number parses a value of an answer. It returns nil, which is unknown, for anything but a finite number.
func Number(text string) *float64 {
	n, err := strconv.ParseFloat(text, 64)
	if err != nil || !isFinite(n) {
		return nil
	}
	return &n
}

// List converts strings to the form that a list has in raw facts: decoded JSON, and never null.
func List(texts []string) []any {
	list := make([]any, len(texts))
	for i, text := range texts {
		list[i] = text
	}
	return list
}

// isFinite reports whether n is neither NaN nor infinite. JSON cannot encode those.
func isFinite(n float64) bool { return !math.IsNaN(n) && !math.IsInf(n, 0) }
