package decisioncache

import (
	"context"
	"sync"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/policies/explain"
	"assent.dev/assent/acm/internal/policies/judge"
)

// Explain returns the rules behind a cached decision. The reasons are always those that were given at the time. The current bundle is
// only used to find their rules.
func (d *Decision) Explain(ctx context.Context, policies contract.Policies) explain.Explanation {
	r := d.Record()
	inForce, _ := policies.Policy(r.Application.Policy) //nolint:errcheck // the explanation says that the bundle is no longer in force
	bound, isBound := inForce.(judge.Bound)
	if !isBound {
		bound.Policy = inForce
	}
	out := explain.Recorded(ctx, bound.Policy, r, d.Ages)
	if bound.Floor == nil {
		return out
	}
	explainFloor := sync.OnceValue(func() explain.Explanation { return explain.Recorded(ctx, bound.Floor, r, d.Ages) })
	for i := range d.Reasons {
		givenByFloor := decision.FloorOf(d.Reasons[i:i+1]).Verdict != decision.Approve
		if givenByFloor {
			out.Reasons[i] = explainFloor().Reasons[i]
		}
	}
	return out
}
