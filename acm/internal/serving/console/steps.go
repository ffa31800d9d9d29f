package console

import (
	"cmp"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/serving/server"
)

// States of an open step.
const (
	stateDenied  = "denied"
	stateWaiting = "waiting"
	stateRunning = "running"
)

// step is one pod's open step in the operator's last request.
type step struct {
	Pod       string         `json:"pod"`
	Operation string         `json:"operation"`
	Type      decision.Type  `json:"type"`
	Stage     decision.Stage `json:"stage"`
	State     string         `json:"state"`
	Since     time.Time      `json:"since,omitzero"`
	// Decision and Reasons are empty when no decision about the step is kept.
	Decision string   `json:"decision,omitempty"`
	Reasons  []reason `json:"reasons,omitempty"`

	index int
}

type reason struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// reasonsOf converts reasons for the page. It puts cap.full last, because that only says that other pods come first.
func reasonsOf(all []decision.Reason) []reason {
	var out, caps []reason
	for _, r := range all {
		if r.Code == decision.CodeCapFull {
			caps = append(caps, reason{r.Code, r.Message})
		} else {
			out = append(out, reason{r.Code, r.Message})
		}
	}
	return append(out, caps...)
}

// openSteps returns the steps of the operator's last request, sorted by sortRank.
func (c *Console) openSteps(seen server.Seen) []step {
	if seen.State == nil {
		return nil
	}
	steps := make([]step, len(seen.State.Instances))
	for n := range steps {
		i := &seen.State.Instances[n]
		s := step{Pod: i.Pod, Operation: i.Operation, Type: i.Type, Stage: i.Stage, State: stateWaiting, Since: i.WaitingSince, index: i.Index}
		var verdict decision.Verdict
		if i.State == decision.Denied {
			verdict = decision.Deny
		}
		// The answer to a request is newer than the states in that request.
		d := c.o.Server.Recent().Newest(seen.Application, i.Pod, i.Operation)
		if d != nil && d.Stage == i.Stage {
			s.Decision = d.FirstID
			s.Reasons = reasonsOf(d.Reasons)
			verdict = d.Verdict
		}
		switch {
		case i.State == decision.Holds: // in flight, but nothing moves until a person opens the node
			s.Since = i.StateSince
			s.Reasons = []reason{{string(i.State), i.Pod + " stays down until its node is open again"}}
		case i.State.InFlight():
			s.State = stateRunning
			s.Since = i.StateSince
		case verdict == decision.Approve:
			s.State = stateRunning
			s.Since = seen.LastRequest
		case verdict == decision.Deny:
			s.State = stateDenied
		}
		steps[n] = s
	}
	slices.SortFunc(steps, func(a, b step) int {
		return cmp.Or(a.sortRank()-b.sortRank(), cmp.Compare(a.Operation, b.Operation), a.index-b.index, cmp.Compare(a.Pod, b.Pod))
	})
	return steps
}

// sortRank orders steps: denied, running, waiting for a reason of their own, and last those that wait for their turn.
func (s *step) sortRank() int {
	hasOwnReason := len(s.Reasons) > 0 && s.Reasons[0].Code != decision.CodeCapFull
	switch {
	case s.State == stateDenied:
		return 0
	case s.State == stateRunning:
		return 1
	case hasOwnReason:
		return 2
	}
	return 3
}
