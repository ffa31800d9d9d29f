package zookeeper

import (
	"cmp"

	"assent.dev/assent/acm/internal/model/facts"
)

// elected gives the election as a fact; nil while nobody answers, since then nothing is known.
func (c *Collector) elected(e *ensemble, now float64) *facts.Election {
	answering, voters := 0, len(e.withoutPod())
	for pod, a := range e.answers {
		votes, told := e.voterOf(pod)
		if told && !votes {
			continue
		}
		voters++
		if a.Value != nil {
			answering++
		}
	}
	term := epoch(cmp.Or(e.answers[e.leader].Value, &server{}))
	return c.election.ByMajority(e.leader, int64(term), answering, voters, now)
}
