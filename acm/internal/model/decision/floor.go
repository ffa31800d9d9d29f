package decision

import (
	"maps"
	"slices"
)

// Codes of the warning by which a Policy in mode Observe tells what it would have done.
const (
	// CodeWouldDefer: a warning beside an approval. The Policy has mode Observe, and would have deferred the step.
	CodeWouldDefer = "observe.would_defer"
	// CodeWouldDeny: a warning beside an approval. The Policy has mode Observe, and would have denied the step.
	CodeWouldDeny = "observe.would_deny"
)

// floorDetail marks a reason of the platform's floor. Its value is the floor's verdict.
const floorDetail = "floor_verdict"

// OfFloor reports whether the platform's floor gave the reason.
func (r *Reason) OfFloor() bool { return r.Details[floorDetail] != nil }

// Observed is the judgement of a policy that holds nothing, and asks for no preparation.
func (j Judgement) Observed() Judgement {
	out := Judgement{Verdict: Approve}
	if j.Verdict != Approve {
		code, codes := CodeWouldDefer, []any{}
		if j.Verdict == Deny {
			code = CodeWouldDeny
		}
		unknownFact := false
		for _, r := range j.Reasons {
			codes = append(codes, r.Code)
			unknownFact = unknownFact || r.UnknownFact
		}
		out.Warnings = []Reason{{
			Code: code, Message: j.Reasons[0].Code + ": " + j.Reasons[0].Message, Details: map[string]any{"codes": codes}, UnknownFact: unknownFact,
		}}
	}
	for _, w := range j.Warnings {
		w.Need = nil
		out.Warnings = append(out.Warnings, w)
	}
	return out.bounded()
}

// Above is the judgement once the floor has spoken too. The floor's reasons come first, and nothing is prepared for a step that it holds.
func (j Judgement) Above(floor Judgement) Judgement {
	if floor.Verdict == Approve {
		j.Warnings = slices.Concat(j.Warnings, floor.Warnings)
		j.Reasons = slices.Clone(j.Reasons)
		return j.bounded()
	}
	if j.Verdict == Deny && floor.Verdict != Deny {
		return j
	}
	out := Judgement{Verdict: floor.Verdict, RetryAfter: floor.RetryAfter, Warnings: slices.Concat(j.Warnings, floor.Warnings)}
	for _, r := range floor.Reasons {
		details := map[string]any{}
		maps.Copy(details, r.Details)
		details[floorDetail] = string(floor.Verdict)
		r.Details, r.Need = details, nil
		out.Reasons = append(out.Reasons, r)
	}
	if j.Verdict == floor.Verdict {
		for _, r := range j.Reasons {
			r.Need = nil
			out.Reasons = append(out.Reasons, r)
		}
	}
	return out.bounded()
}

// FloorOf is what the floor said among the reasons of an earlier decision.
func FloorOf(said []Reason) Judgement {
	floor := Judgement{Verdict: Approve}
	for _, r := range said {
		if verdict, _ := r.Details[floorDetail].(string); verdict == string(Defer) || verdict == string(Deny) {
			floor.Verdict, floor.Reasons = Verdict(verdict), append(floor.Reasons, r)
		}
	}
	return floor
}
