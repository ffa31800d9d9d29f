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

// Budget is what the caps leave while one request is decided, by set. It only adds that request's approvals to the operator's
// count, so that no approval is given that the operator would not act on.
type Budget map[string]*room

type room struct {
	limit int
	taken map[string]bool
	// reported: a step has met this cap already.
	reported bool
	// full says why nothing more fits. It is made once for each count.
	full string
}

// NewBudget is the budget before the first approval.
func NewBudget(caps []Cap) Budget {
	b := make(Budget, len(caps))
	for _, c := range caps {
		b[c.Set] = &room{limit: c.Limit, taken: make(map[string]bool, len(c.Taken))}
		for _, unit := range c.Taken {
			b[c.Set].taken[unit] = true
		}
	}
	return b
}

// Take counts an approved step.
func (b Budget) Take(i *Instance) {
	for _, set := range []string{i.Set, ""} {
		if r := b[set]; r != nil && i.CapUnit != "" {
			r.taken[i.CapUnit], r.full = true, ""
		}
	}
}

// Blocks says why the step does not fit; empty when it does. First is true for the first step that meets a full cap:
// the policy's reasons about that step are worth showing too.
func (b Budget) Blocks(i *Instance) (why string, first bool) {
	if i.CapUnit == "" || i.CapExempt {
		return "", false
	}
	for _, set := range []string{i.Set, ""} {
		r := b[set]
		if r == nil || len(r.taken) < r.limit || len(r.taken) == r.limit && r.taken[i.CapUnit] {
			continue
		}
		if r.full == "" {
			what := "the application"
			if set != "" {
				what = "set " + set
			}
			r.full = fmt.Sprintf("%d of %s's pods are unavailable or in flight, %d allowed", len(r.taken), what, r.limit)
		}
		first, r.reported = !r.reported, true
		return r.full, first
	}
	return "", false
}
