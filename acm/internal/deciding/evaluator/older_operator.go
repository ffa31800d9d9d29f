package evaluator

import (
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// completeRequest fills in what the request of an older operator lacks: caps from the facts, and denials and history from what this
// process has seen. After a restart such denials are evaluated again, and the history says that it is incomplete.
func (ev *Evaluator) completeRequest(s *decision.State, snapshot *facts.Snapshot, flight *decision.Flight, now time.Time) *decision.State {
	if len(s.Caps) == 0 {
		s = s.Estimated(snapshot, flight, now)
		for n := range s.Instances {
			s.Instances[n].DenialToken = ev.lastDecisions[s.Instances[n].Step].DenialToken
		}
	}
	if s.History != nil {
		ev.observed = observedHistory{}
		return s
	}
	c := *s
	c.History = ev.observed.addSteps(s, flight, now)
	return &c
}

// observedHistory is the history of the steps that this process saw in flight, whichever replica approved them.
type observedHistory struct {
	history *decision.History
	// counted are the live instances that are in the history, by operation and pod: several stages count once.
	counted map[[2]string]bool
}

// addSteps adds the steps in flight that take a pod down and are not counted yet, and returns the history.
func (o *observedHistory) addSteps(s *decision.State, flight *decision.Flight, now time.Time) *decision.History {
	if o.history == nil {
		o.history = &decision.History{Since: decision.Unix(now)}
	}
	counted := map[[2]string]bool{}
	for pod, step := range flight.Steps() {
		if !step.TakesDown() {
			continue
		}
		key := [2]string{step.Operation, pod}
		counted[key] = true
		if !o.counted[key] {
			o.history = o.history.With(now)
		}
	}
	for n := range s.Instances {
		key := [2]string{s.Instances[n].Operation, s.Instances[n].Pod}
		if o.counted[key] {
			counted[key] = true
		}
	}
	o.counted = counted
	return o.history
}
