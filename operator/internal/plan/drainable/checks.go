package drainable

import (
	"cmp"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
)

// MergeChecks returns the checks of a Policy with more checks on top, both as JSON objects. An empty text adds nothing.
// A null stays, since the result is applied as a merge patch.
func MergeChecks(checks, more string) string {
	merged, err := jsonpatch.MergeMergePatches([]byte(cmp.Or(checks, "{}")), []byte(more))
	if err != nil {
		return checks
	}
	return string(merged)
}
