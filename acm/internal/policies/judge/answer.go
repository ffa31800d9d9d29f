// Package judge turns a policy's outcome into a verdict: in the policy's mode, above the platform's floor, and within the cap.
package judge

import (
	"cmp"
	"context"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Answer evaluates a policy for one step, and returns the verdict. blocked is an objection of the ACM itself, such as a full cap,
// or nil. The map has the parameters of an approval, and is nil for any other verdict.
func Answer(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot, blocked *decision.SystemError) (decision.Judgement, map[string]string) {
	outcome := p.Evaluate(ctx, q, s)
	if outcome.Refused {
		return decision.Failed(outcome.Limit), nil
	}
	j := withModeAndFloor(ctx, p, q, s, outcome)
	if objection := objectionTo(p, q, outcome, blocked); objection != nil {
		j = j.Blocked(objection)
	}
	if j.Verdict != decision.Approve {
		return j, nil
	}
	j.SickMembers = outcome.SickMembers
	given, fault := p.Parameters(ctx, q, s)
	if fault != nil {
		return decision.Failed(fault), nil
	}
	parameters, fault := decision.Parameters(given)
	if fault != nil {
		return decision.Failed(fault), nil
	}
	return j, parameters
}

// objectionTo returns what holds the step in every mode, or nil. Missing facts come before the library's limit, and that before a full cap.
func objectionTo(p contract.Policy, q *decision.Question, o decision.Outcome, blocked *decision.SystemError) *decision.SystemError {
	b, _ := p.(Bound)
	switch {
	case blocked != nil && blocked.Code != decision.CodeCapFull:
		return blocked
	case o.Err != nil && b.Observe && q.GivesUpDisk(): // the library has not judged the loss
		return o.Err
	}
	return cmp.Or(o.Limit, blocked)
}

// Again evaluates an earlier input with another policy, and with that policy's thresholds. recorded are the earlier reasons. Of those,
// the ones that did not come from the policy still apply, such as a full cap or an objection of the floor.
func Again(ctx context.Context, p contract.Policy, earlier *decision.Question, s *facts.Snapshot, recorded []decision.Reason) (decision.Judgement, map[string]string) {
	q := *earlier
	q.Take(p.Options(q.OptionsKey()))
	var blocked *decision.SystemError
	for _, r := range recorded {
		waitedOutSilence := s == nil && r.WaitsOutSilence() // a log does not have the time of a silence
		if r.Code == decision.CodeCapFull || r.IsRebuildWithoutFacts() || waitedOutSilence {
			blocked = &decision.SystemError{Code: r.Code, Message: r.Message, Details: r.Details}
		}
	}
	j, parameters := Answer(ctx, p, &q, s, blocked)
	if floor := decision.FloorOf(recorded); floor.Verdict != decision.Approve {
		return j.AboveInStep(floor, &q), nil
	}
	return withholdNeedsAsRecorded(j, recorded), parameters
}

// withModeAndFloor returns the policy's verdict, with its actions' parameters, its mode and the floor applied.
func withModeAndFloor(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot, o decision.Outcome) decision.Judgement {
	j := decision.Combine(o)
	b, _ := p.(Bound)
	if b.Actions != nil && s != nil {
		j = j.WithFacts(b.Actions.FactsOf, q.Operation.Pod, s)
	}
	q.FitMeanings(j, b.meetsNeed)
	if b.CannotBeExtended {
		decision.DropSettings(j.Reasons)
	}
	j = j.WithMembers(q, s)
	j = q.WaitOutSilence(j, s)
	j = keepPrepared(j, q, s)
	j = j.WithRefusedLogin(q, s)
	if b.Observe {
		j = j.Observed()
	}
	if b.Floor == nil {
		return j
	}
	return j.AboveInStep(floorVerdict(ctx, b.Floor, q, s), q)
}

// floorVerdict returns the verdict of the platform's floor. It is an approval unless the floor objects or fails.
func floorVerdict(ctx context.Context, floor contract.Policy, q *decision.Question, s *facts.Snapshot) decision.Judgement {
	own := q.WithoutConsents()
	// The floor uses its own thresholds: those of a team could list the floor's codes as ignored.
	own.Take(floor.Options(q.OptionsKey()))
	outcome := floor.Evaluate(ctx, own, s)
	outcome.Approve = true // a floor only objects
	return decision.Combine(outcome)
}

// withholdNeedsAsRecorded withholds the needs of a replayed deferral if the needs of the recorded decision were withheld.
func withholdNeedsAsRecorded(j decision.Judgement, recorded []decision.Reason) decision.Judgement {
	for _, r := range recorded {
		if r.Code == decision.CodeCapPreparing && j.Verdict == decision.Defer {
			return j.Withheld(r.Message)
		}
	}
	return j
}
