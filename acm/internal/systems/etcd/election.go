package etcd

import "assent.dev/assent/acm/internal/model/facts"

// observeElection returns the election, or nil while no voter answers.
func (c *Collector) observeElection(k *cluster, now float64) *facts.Election {
	answering, voters := 0, 0
	for _, a := range k.answers {
		if a.status != nil && !a.status.GetIsLearner() {
			answering++
		}
	}
	for _, m := range k.registered {
		if !m.GetIsLearner() {
			voters++
		}
	}
	if k.leader == nil {
		return c.election.ByMajority("", 0, answering, voters, now)
	}
	return c.election.ByMajority(k.leader.pod, int64(k.leader.status.GetRaftTerm()), answering, voters, now)
}
