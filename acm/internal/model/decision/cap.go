package decision

import "fmt"

// Cap is one hard cap as the operator has counted it.
type Cap struct {
	// Set is empty for the cap of the whole application.
	Set   string
	Limit int
	// Taken are the units that are unavailable, in flight or held.
	Taken []string
}

// CapUsage tracks how full each cap is while one request is decided. The key is the set, or "" for the application.
// It only adds the request's approvals to the operator's count, so that the ACM gives no approval that the operator would not act on.
type CapUsage map[string]*capCount

// capCount is the usage of one cap.
type capCount struct {
	limit int
	taken map[string]bool
	// reported is true once this cap has blocked a step.
	reported bool
	// fullMessage caches the message of a full cap. It is reset when the count changes.
	fullMessage string
}

// NewCapUsage returns the usage before the request's first approval.
func NewCapUsage(caps []Cap) CapUsage {
	b := make(CapUsage, len(caps))
	for _, c := range caps {
		b[c.Set] = &capCount{limit: c.Limit, taken: make(map[string]bool, len(c.Taken))}
		for _, unit := range c.Taken {
			b[c.Set].taken[unit] = true
		}
	}
	return b
}

// Take counts an approved step against the caps of its set and of the application.
func (b CapUsage) Take(i *Instance) {
	for _, set := range []string{i.Set, ""} {
		if r := b[set]; r != nil && i.CapUnit != "" {
			r.taken[i.CapUnit] = true
			r.fullMessage = ""
		}
	}
}

// Blocks returns why a cap has no room for the step, or "" if the step fits. first is true for the first step that this cap blocks.
// The policy's reasons about that step are worth showing too.
func (b CapUsage) Blocks(i *Instance) (why string, first bool) {
	if i.CapUnit == "" || i.CapExempt {
		return "", false
	}
	for _, set := range []string{i.Set, ""} {
		r := b[set]
		if r == nil || r.hasRoomFor(i.CapUnit) {
			continue
		}
		if r.fullMessage == "" {
			what := "applicationMaxUnavailable reached"
			if set != "" {
				what = "maxUnavailable reached for " + set
			}
			r.fullMessage = fmt.Sprintf("%s (%d of %d)", what, len(r.taken), r.limit)
		}
		first = !r.reported
		r.reported = true
		return r.fullMessage, first
	}
	return "", false
}

// countsOnly reports whether the application's cap counts no other unit than this one.
func (b CapUsage) countsOnly(unit string) bool {
	all := b[""]
	return all != nil && (len(all.taken) == 0 || (len(all.taken) == 1 && all.taken[unit]))
}

// hasRoomFor reports whether the count is within the limit once the unit is counted too.
func (r *capCount) hasRoomFor(unit string) bool {
	if r.taken[unit] {
		return len(r.taken) <= r.limit
	}
	return len(r.taken) < r.limit
}
