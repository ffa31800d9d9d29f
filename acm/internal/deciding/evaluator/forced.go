package evaluator

import (
	"fmt"
	"maps"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

// remember keeps what was last said to every live step, so that an override to go on without an approval can be logged
// beside what it overrides.
func (ev *Evaluator) remember(s *decision.State, decisions []decision.Decision) {
	live := make(map[decision.Step]bool, len(s.Instances))
	for i := range s.Instances {
		live[s.Instances[i].Step] = true
	}
	for i := range s.Holding { // between the override and its grant, the step is only held
		live[s.Holding[i].Step] = true
	}
	maps.DeleteFunc(ev.said, func(step decision.Step, _ decision.Decision) bool { return !live[step] })
	if len(ev.said) == 0 { // a map never shrinks
		ev.said = make(map[decision.Step]decision.Decision, len(decisions))
	}
	for i := range decisions {
		ev.said[decisions[i].Step] = decisions[i]
	}
}

// logForced logs every step that a person's override grants without an approval, once: the override, and what was said
// to the step without it. The operator acts on such an override whatever is answered.
func (ev *Evaluator) logForced(s *decision.State, now time.Time) {
	logged := make(map[string]bool, len(s.Forced))
	for i := range s.Forced {
		f := &s.Forced[i]
		if !logged[f.DecisionID] && !ev.forced[f.DecisionID] {
			ev.Log.Decided(contract.Entry{
				Time: now, Application: s.Application, Session: s.Session.ID, Request: s.RequestNumber,
				Decision: decision.Decision{ID: f.DecisionID, Step: forcedStep(s, f), Judgement: ev.overridden(s, f)}, Forced: f,
			})
		}
		logged[f.DecisionID] = true
	}
	ev.forced = logged
}

// overridden is what was last said to the step, with the override as one more reason.
func (ev *Evaluator) overridden(s *decision.State, f *decision.Forced) decision.Judgement {
	said, known := ev.said[forcedStep(s, f)]
	if !known {
		said.Verdict = decision.Defer
	}
	return said.Blocked(&decision.SystemError{
		Code:    decision.CodeOverrideForced,
		Message: fmt.Sprintf("granted without an approval by order of %s, valid until %s: %s", f.By, f.Until.UTC().Format(time.RFC3339), f.Why),
	})
}

// forcedStep is the step that the override is about, as its instance describes it.
func forcedStep(s *decision.State, f *decision.Forced) decision.Step {
	for i := range s.Instances {
		if in := &s.Instances[i]; in.Operation == f.Operation && in.Pod == f.Pod {
			step := in.Step
			step.Stage = f.Stage
			return step
		}
	}
	return decision.Step{Operation: f.Operation, Pod: f.Pod, Stage: f.Stage}
}
