package zookeeper

import "assent.dev/assent/acm/internal/model/facts"

// observeElection returns the election, or nil while no voter answers. A pod whose vote is unknown counts as a voter.
func (c *Collector) observeElection(e *ensemble, now float64) *facts.Election {
	answering := 0
	voters := len(e.votersWithoutPod())
	for pod, a := range e.answers {
		votes, known := e.isVoter(pod)
		if known && !votes {
			continue
		}
		voters++
		if a.Value != nil {
			answering++
		}
	}
	var term uint64
	if s := e.answers[e.leader].Value; s != nil {
		term = epochOf(s)
	}
	return c.election.ByMajority(e.leader, int64(term), answering, voters, now)
}
