package rabbitmq

import (
	"errors"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/match"
)

var errTwoClusters = errors.New("the nodes are of different clusters, and it cannot be told which one counts")

// part finds the nodes of a foreign cluster; nodes of one cluster list each other. Since RabbitMQ 4, a node that lost
// its data cannot rejoin until the others forget it. It begins an empty cluster ("proceeding as a standalone node") and
// looks healthy. The cluster with more answering nodes counts. In a tie, the cluster that lists more nodes counts.
func (k *cluster) part() error {
	var answering []string
	for _, pod := range slices.Sorted(maps.Keys(k.answers)) {
		if k.answers[pod].Value != nil {
			answering = append(answering, pod)
		}
	}
	with := func(pod string) (together map[string]bool, rank [2]int) {
		n := k.answers[pod].Value
		together = map[string]bool{pod: true}
		for _, other := range answering {
			if o := k.answers[other].Value; n.lists(o.name) && o.lists(n.name) {
				together[other] = true
			}
		}
		return together, [2]int{len(together), len(n.sees)}
	}
	var counts map[string]bool
	var best [2]int
	for _, pod := range answering {
		if together, rank := with(pod); slices.Compare(rank[:], best[:]) > 0 {
			counts, best = together, rank
		}
	}
	for _, pod := range answering {
		if counts[pod] {
			continue
		}
		if _, rank := with(pod); rank == best {
			return errTwoClusters
		}
		k.apart[pod] = true
	}
	return nil
}

// remember notes which pods have answered beside another cluster.
func (k *cluster) remember(mixed match.Mixed, several bool) {
	answered := map[string]bool{}
	for pod, a := range k.answers {
		answered[pod] = a.Value != nil
	}
	mixed.Observe(answered, several)
	k.mixed = mixed
}

func (n *node) lists(name string) bool {
	return slices.ContainsFunc(n.sees, func(l listed) bool { return l.Name == name })
}
