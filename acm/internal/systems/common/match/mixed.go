package match

import "maps"

// OtherCluster is why a fact is unknown of a pod that is Mixed, and that the answering cluster does not list.
const OtherCluster = "it was last seen in another cluster; give each cluster an application of its own"

// Mixed are the pods that last answered while the application had several clusters. Once the second cluster is silent,
// its pods look like members that the first one has removed: without a vote, and without data.
type Mixed map[string]bool

// Observe takes one collection: whether each pod has answered, and whether the answers were of several clusters.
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
