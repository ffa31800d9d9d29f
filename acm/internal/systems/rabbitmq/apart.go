package rabbitmq

import (
	"errors"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/systems/common/match"
)

var errTwoClusters = errors.New("the nodes are of different clusters, and none of them is the largest")

// findForeignNodes sets k.foreign to the pods whose nodes are of another cluster. Nodes of one cluster list each other.
// The cluster with more answering nodes counts. In a tie, the cluster that lists more nodes counts. If that is a tie too,
// it returns errTwoClusters.
//
// Since RabbitMQ 4, a node that lost its data cannot rejoin until the others forget it. It begins an empty cluster
// ("proceeding as a standalone node") and looks healthy.
func (k *cluster) findForeignNodes() error {
	var answering []string
	for _, pod := range slices.Sorted(maps.Keys(k.answers)) {
		if k.answers[pod].Value != nil {
			answering = append(answering, pod)
		}
	}
	var mainCluster map[string]bool
	var bestRank [2]int
	for _, pod := range answering {
		together, rank := k.clusterAround(pod, answering)
		if slices.Compare(rank[:], bestRank[:]) > 0 {
			mainCluster = together
			bestRank = rank
		}
	}
	for _, pod := range answering {
		if mainCluster[pod] {
			continue
		}
		_, rank := k.clusterAround(pod, answering)
		if rank == bestRank {
			return errTwoClusters
		}
		k.foreign[pod] = true
	}
	return nil
}

// clusterAround returns the answering pods that are in one cluster with the pod. The rank is their number, and then the number
// of nodes that the pod's node lists.
func (k *cluster) clusterAround(pod string, answering []string) (together map[string]bool, rank [2]int) {
	n := k.answers[pod].Value
	together = map[string]bool{pod: true}
	for _, otherPod := range answering {
		other := k.answers[otherPod].Value
		if n.listsNode(other.name) && other.listsNode(n.name) {
			together[otherPod] = true
		}
	}
	return together, [2]int{len(together), len(n.clusterNodes)}
}

// updateMixed records in mixed which pods have answered beside another cluster.
func (k *cluster) updateMixed(mixed match.Mixed, several bool) {
	answered := map[string]bool{}
	for pod, a := range k.answers {
		answered[pod] = a.Value != nil
	}
	mixed.Observe(answered, several)
	k.mixed = mixed
}

func (n *node) listsNode(name string) bool {
	return slices.ContainsFunc(n.clusterNodes, func(l listedNode) bool { return l.Name == name })
}
