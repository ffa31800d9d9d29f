package match

import (
	"maps"

	"assent.dev/assent/acm/internal/systems/common/ask"
)

// SeveralClusters is why nothing is known of a pod whose answer was dropped.
const SeveralClusters = "the nodes that answer are of different clusters; give each cluster an application of its own"

// HasSeveralClusters reports whether the answers name more than one cluster. An answer that names none has the zero ID.
func HasSeveralClusters[A any, ID comparable](answers map[string]A, clusterOf func(A) ID) bool {
	var none ID
	clusters := map[ID]bool{}
	for _, a := range answers {
		clusters[clusterOf(a)] = true
	}
	delete(clusters, none)
	return len(clusters) > 1
}

// DropAnswers replaces every answer with the failure SeveralClusters. The terms and IDs of two clusters cannot be compared, each
// cluster would report the other's members as empty, and only a person can decide whose data counts.
func DropAnswers[T any](answers map[string]ask.Answer[T]) {
	for pod := range ask.Values(answers) {
		answers[pod] = ask.Answer[T]{Failure: SeveralClusters}
	}
}

// OtherCluster is why a fact is unknown for a pod that is in Mixed, and that the answering cluster does not list.
const OtherCluster = "it was last seen in another cluster; give each cluster an application of its own"

// Mixed is the set of pods that last answered while the application had several clusters. Without it, once the second cluster stops
// answering, its pods would look like members that the first one has removed: without a vote, and without data.
type Mixed map[string]bool

// Observe updates the set after a collection. answered has whether each pod has answered, and several is whether the answers came
// from several clusters.
func (m Mixed) Observe(answered map[string]bool, several bool) {
	maps.DeleteFunc(m, func(pod string, _ bool) bool {
		answers, exists := answered[pod]
		return answers || !exists
	})
	for pod, answers := range answered {
		if answers && several {
			m[pod] = true
		}
	}
}
