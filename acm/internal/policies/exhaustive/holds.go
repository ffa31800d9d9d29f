package exhaustive

import (
	"context"
	"fmt"
	"iter"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/compile"
	"assent.dev/assent/acm/internal/policies/engine"
	"assent.dev/assent/acm/internal/policies/judge"
)

// Hold is a step that a policy does not approve in one state.
type Hold struct {
	// Text describes the step and the state.
	Text     string
	Pods     []HeldPod
	Decision decision.Decision
	// With evaluates the step again, with these checks merged over the policy's.
	With func(checks map[string]any) decision.Judgement
}

// HeldPod is one pod of a Hold's state.
type HeldPod struct {
	Name                     string
	Ready, Crashed, InFlight bool
	// Well is true if its member is healthy and has caught up. Unhealthy and Silent say why it may not be.
	Well, Unhealthy, Silent bool
}

// Holds yields each step that the policy holds, in the states whose members have at most that many troubles.
func Holds(ctx context.Context, policy *engine.Policy, b *compile.Bundle, maxTroubles int) iter.Seq[Hold] {
	return func(yield func(Hold) bool) {
		c := newChecker(policy, b.Manifest)
		for _, s := range c.allStates() {
			if s.countMemberTroubles() > maxTroubles {
				continue
			}
			w := c.fixtureOf(s, "shop")
			for _, st := range s.possibleSteps() {
				if h := c.holdOf(ctx, w, st); h.Decision.Verdict != decision.Approve && !yield(h) {
					return
				}
			}
		}
	}
}

func (c checker) holdOf(ctx context.Context, w *fixture, st step) Hold {
	q, snapshot := w.inputFor(st, c.policy)
	h := Hold{Text: fmt.Sprintf("%s: %s", st, w.state)}
	h.Decision.Step = instanceOf(st, decision.Waiting).Step
	h.Decision.Judgement, _ = judge.Answer(ctx, c.policy, q, snapshot, nil)
	h.With = func(checks map[string]any) decision.Judgement {
		again := *q
		again.Take(&decision.Options{Checks: bundle.Merge(q.Options.Checks, checks)})
		j, _ := judge.Answer(ctx, c.policy, &again, snapshot, nil)
		return j
	}
	for i, m := range w.state.members {
		h.Pods = append(h.Pods, HeldPod{
			Name: podName(i), Ready: m.ready, Crashed: m.condition == gone, InFlight: m.condition == inFlight,
			Well: m.hasCaughtUp(), Unhealthy: m.condition == sick, Silent: !m.reportsState(),
		})
	}
	return h
}
