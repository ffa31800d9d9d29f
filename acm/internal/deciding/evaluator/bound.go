package evaluator

import (
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/judge"
)

// policyWithoutFacts returns the policy that answers although a collector has failed, or nil. Only mode Observe goes on then.
// It too waits for facts that are on their way, and for those about pods: the platform's floor policy reads them.
func (b *batch) policyWithoutFacts(fault *decision.SystemError) contract.Policy {
	bound, _ := b.policy.(judge.Bound)
	collector, _ := fault.Details["collector"].(string)
	if !bound.Observe || fault.Code == decision.CodeFactsBehind || b.snapshot.Collectors()[collector] == nil ||
		b.fresh.fault(facts.Kubernetes, b.snapshot, true) != nil {
		return nil
	}
	bound.Policy = judge.Failing{Fault: fault, Wants: bound.Policy.Manifest()}
	return bound
}

// Follow makes the collectors those of the policy as it is now, or stops them if it is gone. So a Policy's credentials and
// addresses end with the Policy, and not with the next request.
func (ev *Evaluator) Follow(name string) {
	ev.turn <- struct{}{}
	defer func() { <-ev.turn }()
	manifest := contract.Manifest{Groups: ev.collected.Groups}
	if policy, fault := ev.Policies.Policy(name); fault == nil {
		manifest = policy.Manifest()
	}
	ev.collect(manifest)
}
