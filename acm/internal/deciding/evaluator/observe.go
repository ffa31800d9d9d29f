package evaluator

import (
	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/policies/judge"
)

// policyWithoutFacts returns the policy that answers although a collector has failed, or nil. Only mode Observe goes on then.
// It too waits for facts that are still being collected, and for facts about pods: the platform's floor policy reads them.
func (b *batch) policyWithoutFacts(fault *decision.SystemError) contract.Policy {
	bound, _ := b.policy.(judge.Bound)
	if !bound.Observe {
		return nil
	}
	collector, _ := fault.Details["collector"].(string)
	beingCollected := fault.Code == decision.CodeFactsBehind || b.snapshot.Collectors()[collector] == nil
	if beingCollected || b.fresh.collectorFault(facts.Kubernetes, b.snapshot, true) != nil {
		return nil
	}
	bound.Policy = judge.Failing{Fault: fault, Wants: bound.Policy.Manifest()}
	return bound
}

// ReconfigureCollectors reconfigures the collectors for the policy's current manifest, or stops them if the policy is gone. So a Policy's credentials
// and addresses are no longer used once it is deleted, even before the next request.
func (ev *Evaluator) ReconfigureCollectors(name string) {
	ev.turn <- struct{}{}
	defer func() { <-ev.turn }()
	manifest := contract.Manifest{Groups: ev.collected.Groups}
	if policy, fault := ev.Policies.Policy(name); fault == nil {
		manifest = policy.Manifest()
	}
	ev.configureCollectors(manifest)
}
