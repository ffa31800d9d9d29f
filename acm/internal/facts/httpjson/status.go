package httpjson

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// StatusMappings has a jq program for each HTTP status, which turns the answer into one as status 200 would have had.
// BookKeeper, for example, answers 404 "No under replicated ledgers found" when there are none.
// A program for 200 itself reads an answer that is plain text, or empty.
type StatusMappings map[string]Mapping

func (m StatusMappings) validate(at string) error {
	for _, status := range slices.Sorted(maps.Keys(m)) {
		code, err := strconv.Atoi(status)
		if err != nil || code < 200 || code > 599 {
			return fmt.Errorf(`%s.status.%s: want an HTTP status such as "404"`, at, status)
		}
	}
	return nil
}
