package etcd

import (
	"cmp"

	"assent.dev/assent/acm/internal/model/facts"
)

// observe gives the election as a fact; nil while nobody answers, since then nothing is known.
func (c *Collector) observe(k *cluster, now float64) *facts.Election {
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
	leader := cmp.Or(k.leader, &answer{})
	return c.election.ByMajority(leader.pod, int64(leader.status.GetRaftTerm()), answering, voters, now)
}
