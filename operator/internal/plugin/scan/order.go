package scan

import (
	"cmp"
	"slices"
)

// severity orders what a drain could do to an application.
type severity int

const (
	// pauses means that the application is down for a moment, whatever guards it. Zero means that a drain does no harm.
	pauses severity = iota + 1
	// unguarded means that nothing checks the members before one goes.
	unguarded
	// weakens means that a copy or a spare member is lost, or missing already.
	weakens
	// blocks means that a drain waits for a person.
	blocks
	// takesDown means that a drain may take all members, or their majority.
	takesDown
)

// risk is one thing that could go wrong in a drain.
type risk struct {
	severity severity
	text     string
}

func (a *Application) setRisks(all []risk) {
	for _, r := range all {
		a.Risks = append(a.Risks, r.text)
		a.worst = max(a.worst, r.severity)
	}
	if !a.Guarded && a.Note == "" && a.Replicas() > 1 {
		a.worst = max(a.worst, unguarded)
	}
}

// Replicas returns the sum of the replicas of all its sets.
func (a *Application) Replicas() (n int) {
	for _, s := range a.Sets {
		n += s.Replicas
	}
	return n
}

// BlocksDrains reports whether the worst that a drain meets is a wait for a person.
func (a *Application) BlocksDrains() bool { return a.worst == blocks }

// SortByRisk puts the riskiest applications first. Of equal ones, those with more risks and then those with more pods come first.
func (r *Report) SortByRisk() {
	slices.SortStableFunc(r.Applications, func(a, b Application) int {
		return cmp.Or(cmp.Compare(b.worst, a.worst), cmp.Compare(len(b.Risks), len(a.Risks)), cmp.Compare(b.Replicas(), a.Replicas()))
	})
}
