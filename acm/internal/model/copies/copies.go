// Package copies says who else has a member's data. The operator gives a volume up only against that answer, so a proof needs facts
// about the data, or the team's declaration that its pods are replicas. A pod that is merely up proves nothing.
package copies

import (
	"errors"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// Prover answers for the pods of one snapshot. Its answers share indexes, so those of all pods take linear time.
// It is not safe for concurrent use.
type Prover struct {
	application decision.ApplicationRef
	policy      contract.Policy
	manifest    contract.Manifest
	snapshot    *facts.Snapshot

	// leaders, all and rings are computed when they are first needed.
	leaders *leaders
	all     ring
	rings   map[ringKey]ring
	// statesAll is true once OfAll has been called.
	statesAll bool
}

// NewProver returns a Prover. It does no work yet.
func NewProver(a decision.ApplicationRef, p contract.Policy, s *facts.Snapshot) *Prover {
	return &Prover{application: a, policy: p, manifest: p.Manifest(), snapshot: s, rings: map[ringKey]ring{}}
}

// ReuseIndexes takes over the indexes of an earlier Prover, which may be nil, if the facts behind them are the same.
// Otherwise each approval would sort all pods.
func (p *Prover) ReuseIndexes(last *Prover) {
	if last == nil {
		return
	}
	if last.snapshot.Members() == p.snapshot.Members() {
		p.leaders = last.leaders
	}
	if last.all != nil && p.snapshot.HasSamePodsAs(last.snapshot) {
		p.all = last.all
	}
}

// OfAll returns the statements for the operator's poll, by pod. It leaves out the pods whose last record is to stay.
func (p *Prover) OfAll() map[string]*decision.Copies {
	p.statesAll = true
	all := map[string]*decision.Copies{}
	for name := range p.snapshot.Pods().All() {
		if c := p.statementAbout(name, false); c != nil {
			all[name] = c
		}
	}
	return all
}

// ErrNoFacts is returned in place of an answer that would mislead the operator. That takes an empty one for a policy that proves no
// copies, and keeps the record of a member that any other answer leaves out.
var ErrNoFacts = errors.New("the members that may take writes cannot be read, so their copies are unknown")

// Poll returns OfAll, or ErrNoFacts.
func (p *Prover) Poll() (map[string]*decision.Copies, error) {
	if p.mayHaveUnreadLeader() {
		return nil, ErrNoFacts
	}
	all := p.OfAll()
	if len(all) > 0 || !p.manifest.ReadsProgress {
		return all, nil
	}
	for _, m := range p.snapshot.Members().All() {
		if isTrue(m.Healthy) {
			return all, nil
		}
	}
	return nil, ErrNoFacts
}

func (p *Prover) mayHaveUnreadLeader() bool {
	if !p.findLeaders().isMissing() {
		return false
	}
	for name, m := range p.snapshot.Members().All() {
		if pod := p.snapshot.Pods().Get(name); pod != nil && pod.Ready && m.Healthy == nil {
			return true
		}
	}
	return false
}

// Of returns the statement for the approval of a pod's step. It returns nil if the policy proves no copies, or if the last record is to stay.
func (p *Prover) Of(name string) *decision.Copies { return p.statementAbout(name, true) }

// OfStep is Of, but it is never silent about the release of a scale-in under a policy that proves copies.
// For a member without a record, the operator would take silence for a policy under which whenScaled: Delete is the consent.
func (p *Prover) OfStep(step decision.Step) *decision.Copies {
	c := p.Of(step.Pod)
	if c == nil && step.Type == decision.ScaleIn && step.Stage == decision.StageRelease && p.provesCopies(p.optionsOf(step.Set, step.Pod)) {
		return unproven(step.Pod + " has stopped")
	}
	return c
}

// optionsOf may return nil. The key has no step, so that an override for one kind of step does not change what is true of the data.
func (p *Prover) optionsOf(set, pod string) *decision.Options {
	return p.policy.Options(decision.OptionsKey{Application: p.application.Name, Namespace: p.application.Namespace, Set: set, Pod: pod})
}

func (p *Prover) provesCopies(options *decision.Options) bool {
	if options == nil {
		return false
	}
	guard, _ := options.Checks["guard"].(map[string]any)
	isDeclared := guard["data"] == "on_disk" || guard["data"] == "in_memory" || guard["rejoins_empty"] == "always"
	return guard["data"] != "unreplicated" && (p.manifest.ReadsProgress || isDeclared)
}

func (p *Prover) statementAbout(name string, isAboutToStop bool) *decision.Copies {
	pod := p.snapshot.Pods().Get(name)
	if pod == nil || pod.Missing() {
		return nil
	}
	options := p.optionsOf(pod.Set, name)
	switch {
	case !p.provesCopies(options):
		return nil
	case !p.manifest.ReadsProgress:
		return p.byDeclaration(name, pod)
	}
	guard, _ := options.Checks["guard"].(map[string]any)
	s := p.subjectOf(name, pod, options)
	s.failoverKeepsWrites = guard["failover"] == "keeps_writes"
	s.isAboutToStop = isAboutToStop
	return p.byFacts(s)
}

// byDeclaration takes the pods of one set that serve side by side for copies of each other.
func (p *Prover) byDeclaration(name string, pod *facts.Pod) *decision.Copies {
	if !pod.Available {
		return nil
	}
	// A swap's replacement has the same index. It is Ready while it is still empty.
	group := p.groupOfSet(name, pod, func(other place) bool { return other.index != pod.Index })
	if len(group) == 0 {
		return &decision.Copies{Problem: "no other pod of " + pod.Set + " is available and has a PVC"}
	}
	return &decision.Copies{Proven: true, Groups: [][]string{group}}
}
