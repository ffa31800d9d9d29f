// Package judge turns what a policy says into a verdict: in the policy's mode, above the platform's floor, and within the cap.
package judge

import (
	"context"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Answer evaluates a policy for one step, and returns the verdict. blocked is an objection of the ACM itself, such as a full cap,
// or nil. Parameters are those of an approval.
func Answer(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot, blocked *decision.SystemError) (decision.Judgement, map[string]string) {
	j := evaluate(ctx, p, q, s)
	if blocked != nil {
		j = j.Blocked(blocked)
	}
	if j.Verdict != decision.Approve {
		return j, nil
	}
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

// Again asks another policy a question that was decided before, with thresholds of its own. What stood in the way beyond
// the policy then, as said tells, still does.
func Again(ctx context.Context, p contract.Policy, asked *decision.Question, s *facts.Snapshot, said []decision.Reason) (decision.Judgement, map[string]string) {
	q := *asked
	q.Take(p.Options(q.OptionsKey()))
	var blocked *decision.SystemError
	for _, r := range said {
		if r.Code == decision.CodeCapFull || r.Code == decision.CodeOnlyCopy || r.Code == decision.CodeRebuildWaiting {
			blocked = &decision.SystemError{Code: r.Code, Message: r.Message, Details: r.Details}
		}
	}
	j, parameters := Answer(ctx, p, &q, s, blocked)
	if floor := decision.FloorOf(said); floor.Verdict != decision.Approve {
		return j.Above(floor), nil
	}
	return withheldAgain(j, said), parameters
}

// evaluate returns what a policy says, in its mode and above the floor.
func evaluate(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot) decision.Judgement {
	j := ownVerdict(ctx, p, q, s)
	q.MarkFinal(j.Reasons)
	b, _ := p.(Bound)
	if b.Actions != nil && s != nil {
		j = j.WithFacts(b.Actions.FactsOf, q.Operation.Pod, s)
	}
	j = keepPrepared(j, q, s)
	if j = j.WithRefusedLogin(q, s); b.Observe {
		j = j.Observed()
	}
	if b.Floor == nil {
		return j
	}
	return j.Above(floorVerdict(ctx, b.Floor, q, s))
}

// ownVerdict returns what the policy's rules say, before anything is made of its mode, its actions or the floor.
func ownVerdict(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot) decision.Judgement {
	return decision.Combine(q.GiveWay(p.Evaluate(ctx, q, s)), q.Disabled)
}

func floorVerdict(ctx context.Context, floor contract.Policy, q *decision.Question, s *facts.Snapshot) decision.Judgement {
	own := q.WithoutWaivers()
	// With its own thresholds: those of a team could list the floor's codes as ignored.
	own.Take(floor.Options(q.OptionsKey()))
	said := floor.Evaluate(ctx, own, s)
	said.Approve = true // a floor only objects
	return decision.Combine(own.GiveWay(said), own.Disabled)
}

// withheldAgain withholds the needs of a replayed defer if the recorded one's were.
func withheldAgain(j decision.Judgement, said []decision.Reason) decision.Judgement {
	for _, r := range said {
		if r.Code == decision.CodeCapPreparing && j.Verdict == decision.Defer {
			return j.Withheld(r.Message)
		}
	}
	return j
}
