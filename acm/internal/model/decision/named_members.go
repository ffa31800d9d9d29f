package decision

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	acmv1 "assent.dev/assent/proto/acm/v1"
)

// WithMembers makes each reason that waits for members name them in its details, unless its rule has named some. It adds to the
// message what is wrong with the members that a reason names. The snapshot may be nil.
func (j Judgement) WithMembers(q *Question, s *facts.Snapshot) Judgement {
	if s == nil || len(j.Reasons) == 0 { // a replay has only what the rules have read
		return j
	}
	j.Reasons = slices.Clone(j.Reasons)
	for i := range j.Reasons {
		r := &j.Reasons[i]
		names := r.namedMembers()
		if len(names) == 0 && r.awaitsMembers() {
			names = q.awaitedMembers(r.Code, s)
			r.setMembers(names)
		} else { // a rule may name anything
			names = slices.DeleteFunc(names, func(name string) bool { return s.Members().Get(name) == nil })
		}
		// The step's own pod waits for the others, or for its turn, whatever its condition is.
		names = slices.DeleteFunc(names, func(name string) bool { return name == q.Operation.Pod })
		r.addCondition(names, s)
		r.addMembersWithoutPod(names, q, s)
	}
	return j.withinSizeLimit()
}

// namedMembers returns the members that the reason's rule has named.
func (r *Reason) namedMembers() []string {
	if r.Subject != "" {
		return []string{r.Subject}
	}
	return acmv1.MembersIn(r.Details)
}

// awaitsMembers reports whether a rule's reason waits for members to recover, and not for an action, a time or a decision.
func (r *Reason) awaitsMembers() bool {
	endsWithRecovery := r.Meaning.Ends == EndsByItself || r.Meaning.Ends == EndsWithRepair
	protectsService := r.Meaning.Cost == CostsOutage || r.Meaning.Cost == CostsData
	return r.ByPolicy && r.Need == nil && !r.Postponed && endsWithRecovery && protectsService
}

// awaitedMembers returns the other members that keep a reason from ending, sorted. It leaves out those whose step is in flight.
func (q *Question) awaitedMembers(code string, s *facts.Snapshot) []string {
	check, _, _ := strings.Cut(code, ".")
	switch check {
	case "budget":
		return q.idleOthers(q.Totals.Down.Examples)
	case "quorum":
		isNoMissingVote := func(name string) bool {
			m := s.Members().Get(name)
			return m.VoteCounts() || (m != nil && m.Voter != nil && !*m.Voter)
		}
		return slices.DeleteFunc(q.unwellMembers(), isNoMissingVote)
	case "shards":
		if behind := q.idleOthers(q.copiesBehind(s)); len(behind) > 0 {
			return behind
		}
	}
	if unwell := q.unwellMembers(); len(unwell) > 0 || len(q.InFlight) > 0 {
		return unwell
	}
	// A healthy member can be the cause too, as one that takes no shards.
	return q.idleOthers(membersWithCondition(s))
}

// unwellMembers returns the other members that are down, behind or unknown.
func (q *Question) unwellMembers() []string {
	others := cmp.Or(q.Target.Others, &Others{})
	return q.idleOthers(slices.Concat(q.Totals.Down.Examples, others.Lagging.Examples, others.Unknown.Examples))
}

// copiesBehind returns the members whose copies are not in sync, in the shards that the step would harm.
func (q *Question) copiesBehind(s *facts.Snapshot) (names []string) {
	t := cmp.Or(q.Target.Shards, &TargetShards{})
	for _, example := range slices.Concat(t.BelowMin.Examples, t.LastCopy.Examples, t.OthersBehind.Examples) {
		shard := cmp.Or(s.Shards().Get(example.Shard), &facts.Shard{})
		for _, name := range shard.Replicas {
			if !slices.Contains(shard.InSync, name) && !strings.HasPrefix(name, facts.UnassignedPrefix) {
				names = append(names, name)
			}
		}
	}
	return names
}

func membersWithCondition(s *facts.Snapshot) (names []string) {
	for name, m := range s.Members().All() {
		if m.Condition != nil {
			names = append(names, name)
		}
	}
	return names
}

// idleOthers returns the first of the names, sorted, that are neither the step's pod nor in flight.
func (q *Question) idleOthers(names []string) []string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	names = slices.DeleteFunc(names, func(name string) bool { return name == q.Operation.Pod || q.InFlight[name] != nil })
	return names[:min(len(names), acmv1.MaxReasonMembers)]
}

func (r *Reason) setMembers(names []string) {
	var list []any
	for _, name := range names {
		list = append(list, name)
	}
	if len(list) > 0 {
		r.setDetail(acmv1.DetailMembers, list)
	}
}

// setDetail replaces the details, which other decisions may share.
func (r *Reason) setDetail(key string, value any) {
	details := map[string]any{key: value}
	maps.Copy(details, r.Details)
	r.Details = details
}

// addCondition adds the condition of one named member to the message. The reason ends by itself only if all their conditions do.
func (r *Reason) addCondition(names []string, s *facts.Snapshot) {
	sentence := ""
	for _, name := range names {
		m := s.Members().Get(name)
		if m == nil || m.Condition == nil {
			continue
		}
		sentence = cmp.Or(sentence, "; "+m.Condition.Sentence(name))
		if r.Meaning.Ends == EndsByItself && m.Condition.Ends != facts.EndsByItself {
			r.Meaning.Ends = EndsWithRepair
		}
	}
	r.Message += sentence
}

// addMembersWithoutPod adds to the message which of the awaited members have no pod, and how the system removes a member.
// A pod that should exist has a row in the facts, also while it is missing.
func (r *Reason) addMembersWithoutPod(names []string, q *Question, s *facts.Snapshot) {
	runsSomewhere := func(name string) bool {
		m := s.Members().Get(name)
		return s.Pods().Get(name) != nil || (m != nil && m.Healthy != nil && *m.Healthy)
	}
	podless := slices.DeleteFunc(slices.Clone(names), runsSomewhere)
	if len(podless) == 0 || !r.awaitsMembers() {
		return
	}
	r.Message += "; no pod of the application runs " + strings.Join(podless, ", ")
	removal := q.Options.memberRemoval()
	if removal == "" {
		return
	}
	r.Message += ". Such a member counts until you remove it: " + removal
	r.Meaning.Ends = EndsWithRepair
	if len(podless) == len(names) {
		r.setDetail(acmv1.DetailAwaitsRemoval, true)
	}
}

// memberRemoval returns checks.operations.member_removal, or "". The options may be nil.
func (o *Options) memberRemoval() string {
	if o == nil {
		return ""
	}
	operations, _ := o.Checks["operations"].(map[string]any)
	text, _ := operations["member_removal"].(string)
	return text
}
