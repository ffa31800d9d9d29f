package httpjson

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// Meanings give, by HTTP status, a jq program over an answer that makes of it what an answer with status 200 would have
// told. BookKeeper, for example, answers 404 "No under replicated ledgers found" when there are none. One for 200 itself reads
// an answer that is a text, or empty.
type Meanings map[string]Mapping

func (m Meanings) check(at string) error {
	for _, status := range slices.Sorted(maps.Keys(m)) {
		if code, err := strconv.Atoi(status); err != nil || code < 200 || code > 599 {
			return fmt.Errorf(`%s.status.%s: want an HTTP status such as "404"`, at, status)
		}
	}
	return nil
}
