package cli

import (
	_ "embed" // for shipped.txt
	"strconv"
	"strings"
)

// shippedText has a line for each shipped bundle: its revision, and how many tests it passed. `make generate` writes it
// from the output of `acm test`.
//
//go:embed shipped.txt
var shippedText string

// shippedTestCounts returns the number of passed tests for each revision of a shipped bundle. These tests have passed with this
// binary.
func shippedTestCounts() map[string]int {
	passed := map[string]int{}
	for line := range strings.Lines(shippedText) {
		revision, count, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.Atoi(count); err == nil {
			passed[revision] = n
		}
	}
	return passed
}
