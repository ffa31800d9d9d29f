package evaluator

import (
	"fmt"
	"maps"
	"time"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
)

// rememberDecisions keeps the last decision of every live step, so that an override can be logged with the decision that it overrides.
func (ev *Evaluator) rememberDecisions(s *decision.State, decisions []decision.Decision) {
	live := make(map[decision.Step]bool, len(s.Instances))
	for i := range s.Instances {
		live[s.Instances[i].Step] = true
	}
	for i := range s.Holding { // between the override and its grant, the step is only in Holding
		live[s.Holding[i].Step] = true
	}
	maps.DeleteFunc(ev.lastDecisions, func(step decision.Step, _ decision.Decision) bool { return !live[step] })
	if len(ev.lastDecisions) == 0 { // a map never shrinks
		ev.lastDecisions = make(map[decision.Step]decision.Decision, len(decisions))
	}
	for i := range decisions {
		ev.lastDecisions[decisions[i].Step] = decisions[i]
	}
}

// logForced logs, once, every step that a person's override grants without an approval. The entry has the override and the step's last
// decision. The operator acts on such an override whatever the ACM answers.
func (ev *Evaluator) logForced(s *decision.State, now time.Time) {
	logged := make(map[string]bool, len(s.Forced))
	for i := range s.Forced {
		f := &s.Forced[i]
		if !logged[f.DecisionID] && !ev.loggedOverrides[f.DecisionID] {
			ev.Log.Decided(contract.Entry{
				Time: now, Application: s.Application, Session: s.Session.ID, Request: s.RequestNumber,
				Decision: decision.Decision{ID: f.DecisionID, Step: forcedStep(s, f), Judgement: ev.overriddenJudgement(s, f)}, Forced: f,
			})
		}
		logged[f.DecisionID] = true
	}
	ev.loggedOverrides = logged
}

// overriddenJudgement returns the step's last judgement, with the override as one more reason.
func (ev *Evaluator) overriddenJudgement(s *decision.State, f *decision.Forced) decision.Judgement {
	last, known := ev.lastDecisions[forcedStep(s, f)]
	if !known {
		last.Verdict = decision.Defer
	}
	return last.Blocked(&decision.SystemError{
		Code:    decision.CodeOverrideForced,
		Message: fmt.Sprintf("granted without an approval by order of %s, valid until %s: %s", f.By, f.Until.UTC().Format(time.RFC3339), f.Why),
	})
}

// forcedStep returns the step that an override applies to, with the details from its instance if the request has one.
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
