package decisioncache

import (
	"context"
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/policies/judge"
)

// Explain explains a kept decision. The reasons are always those that were given then; the bundle in force only tells
// their rules.
func (d *Decision) Explain(ctx context.Context, policies contract.Policies) explain.Explanation {
	r := d.Record()
	inForce, _ := policies.Policy(r.Application.Policy) //nolint:errcheck // no policy is another revision, which the answer tells of
	bound, is := inForce.(judge.Bound)
	if !is {
		bound.Policy = inForce
	}
	out := explain.Recorded(ctx, bound.Policy, r, d.Ages)
	floor := sync.OnceValue(func() explain.Explanation { return explain.Recorded(ctx, bound.Floor, r, d.Ages) })
	for i := range d.Reasons {
		if bound.Floor != nil && decision.FloorOf(d.Reasons[i:i+1]).Verdict != decision.Approve {
			out.Reasons[i] = floor().Reasons[i]
		}
	}
	return out
}
