package bundle

import (
	"encoding/json"

	"github.com/open-policy-agent/opa/v1/util"
)

// liftedByZone is the key with which a budget lets a set's atOnce lift its max_unavailable.
const liftedByZone = "at_once"

// withFirmBudgets returns a Policy's checks, or its list of overrides, so that no atOnce lifts a max_unavailable that the team has written.
// The merge would otherwise keep the bundle's at_once beside the team's number. Text that cannot be read is returned as it is.
func (b *Bundle) withFirmBudgets(raw []byte) []byte {
	var written any
	if util.UnmarshalJSON(raw, &written) != nil {
		return raw
	}
	changed := b.makeBudgetsFirm(objectIn(written))
	overrides, _ := written.([]any)
	for _, override := range overrides {
		changed = b.makeBudgetsFirm(objectIn(override, "checks")) || changed
	}
	firm, err := json.Marshal(written)
	if !changed || err != nil {
		return raw
	}
	return firm
}

// makeBudgetsFirm edits the checks in place, and reports whether it has.
func (b *Bundle) makeBudgetsFirm(checks map[string]any) (changed bool) {
	for grouping, written := range objectIn(checks, "budget") {
		limits := objectIn(written)
		bundleLifts := objectIn(b.Config(), "checks", "budget", grouping)[liftedByZone] == true
		if bundleLifts && limits["max_unavailable"] != nil && limits[liftedByZone] == nil {
			limits[liftedByZone] = false
			changed = true
		}
	}
	return changed
}
