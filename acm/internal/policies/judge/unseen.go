package judge

import (
	"context"
	"slices"

	"assent.dev/assent/acm/internal/model/contract"
	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

// maxWaiverRounds bounds the evaluations for one step. Rules that depend on acm.clear only fire in a second round.
const maxWaiverRounds = 3

// ReadsMembers reports whether a collector asks for the state of the members, and not only for facts of a team's own rules.
func ReadsMembers(spec contract.CollectorSpec) bool {
	pod, _ := spec.Settings["pod"].(map[string]any)
	cluster, _ := spec.Settings["cluster"].(map[string]any)
	return spec.OfSystem || spec.Settings["members"] != nil || pod["member"] != nil || cluster["members"] != nil
}

// NoMemberSeen reports whether the policy reads members, and the snapshot has nothing that any member has reported.
func NoMemberSeen(m contract.Manifest, s *facts.Snapshot) bool {
	for name, member := range s.Members().All() {
		if reportedHealth(member, s.Pods().Get(name)) {
			return false
		}
	}
	for _, shard := range s.Shards().All() {
		if len(shard.InSync) > 0 {
			return false
		}
	}
	if e := s.Election(); e != nil && e.Leader != "" {
		return false
	}
	for _, spec := range m.Collectors {
		if ReadsMembers(spec) {
			return true
		}
	}
	return false
}

// reportedHealth reports whether the database has reported a member's health. The pod may be nil.
// Collectors mark the member of an unready pod as unhealthy without an answer, so for such a pod that alone does not count.
func reportedHealth(m *facts.Member, pod *facts.Pod) bool {
	if m.Healthy == nil {
		return false
	}
	unready := pod != nil && !pod.Serves()
	return !unready || *m.Healthy || m.Role != ""
}

// MayWaive reports whether WaiveUnknown may be used for the step: the policy neither denies it nor fails, and the floor has no objection.
// approves is true if, in addition, the policy approves the step.
func MayWaive(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot) (may, approves bool) {
	j := ownVerdict(ctx, p, q, s)
	failed := slices.ContainsFunc(j.Reasons, func(r decision.Reason) bool { return !r.ByPolicy && r.Code != decision.CodePolicyNoApproval })
	if j.Verdict == decision.Deny || failed {
		return false, false
	}
	b, _ := p.(Bound)
	if b.Floor != nil && floorVerdict(ctx, b.Floor, q, s).Verdict != decision.Approve {
		return false, false
	}
	return true, j.Verdict == decision.Approve
}

// WaiveUnknown disables the reason codes that only report missing facts about the members, and returns that input. It returns nil if a
// disabled code would also hide a denial or a known objection, or if the last of maxWaiverRounds evaluations still finds new codes.
func WaiveUnknown(ctx context.Context, p contract.Policy, q *decision.Question, s *facts.Snapshot) *decision.Question {
	for range maxWaiverRounds {
		outcome := q.GiveWay(p.Evaluate(ctx, q, s))
		if hidesObjection(q, outcome) {
			return nil
		}
		j := decision.Combine(outcome, q.Disabled)
		var codes []string
		for i := range j.Reasons {
			if r := &j.Reasons[i]; j.Verdict == decision.Defer && q.LacksMemberFacts(r) {
				codes = append(codes, r.Code)
			}
		}
		if len(codes) == 0 {
			return q
		}
		q = q.Waiving(codes)
	}
	return nil
}

// hidesObjection reports whether a waived code also stands for a denial, or for a deferral that is not about missing facts.
func hidesObjection(q *decision.Question, o decision.Outcome) bool {
	denials := slices.Clone(o.Deny)
	deferrals := slices.Clone(o.Defer)
	for _, note := range o.Warn { // the library turns its disabled reasons into notes
		fields, _ := note.(map[string]any)
		switch fields["would"] {
		case "deny":
			denials = append(denials, note)
		case "defer":
			deferrals = append(deferrals, note)
		}
	}
	for _, r := range decision.Combine(decision.Outcome{Deny: denials}, nil).Reasons {
		if q.Waives(r.Code) {
			return true
		}
	}
	for _, r := range decision.Combine(decision.Outcome{Defer: deferrals}, nil).Reasons {
		if q.Waives(r.Code) && !q.LacksMemberFacts(&r) {
			return true
		}
	}
	return false
}
