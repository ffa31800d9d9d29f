package decision

import (
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// WithConditions adds the condition of a reason's subject to its message. The reason ends by itself only if that condition does.
// The snapshot may be nil.
func (j Judgement) WithConditions(q *Question, s *facts.Snapshot) Judgement {
	if s == nil { // a replay has only what the rules have read
		return j
	}
	j.Reasons = slices.Clone(j.Reasons)
	for i := range j.Reasons {
		r := &j.Reasons[i]
		m := s.Members().Get(r.Subject)
		// The step's own pod waits for the others, or for its turn, whatever its condition is.
		if m == nil || m.Condition == nil || r.Subject == q.Operation.Pod {
			continue
		}
		r.Message += "; " + m.Condition.Sentence(r.Subject)
		if r.Meaning.Ends == EndsByItself && m.Condition.Ends != facts.EndsByItself {
			r.Meaning.Ends = EndsWithRepair
		}
	}
	return j.withinSizeLimit()
}
