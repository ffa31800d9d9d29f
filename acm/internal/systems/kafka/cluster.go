package kafka

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/match"
)

const firstIDAnnotation = "assent.dev/kafka-first-id"

// cluster is what all answers together say. Nodes are Kafka's, by number.
type cluster struct {
	pods    *facts.Table[facts.Pod]
	answers map[string]ask.Answer[report]
	// quorum is the leading controller's report. It is nil when no node passes it on; noQuorum says why.
	quorum   *quorum
	noQuorum string
	podOf    map[int32]string
	nodeOf   map[string]int32
	// reading are pods that refuse connections and go on reading the metadata log.
	reading map[string]bool
}

func newCluster(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[report]) *cluster {
	k := &cluster{pods: pods, answers: answers, noQuorum: "no node answers", podOf: map[int32]string{}, nodeOf: map[string]int32{}, reading: map[string]bool{}}
	if match.HasSeveralClusters(ask.Values(answers), func(r *report) string { return r.cluster }) {
		match.DropAnswers(answers)
		k.noQuorum = match.SeveralClusters
	}
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		s := answers[pod].Value
		switch {
		case s == nil:
		case s.quorum == nil:
			k.noQuorum = s.noQuorum
		case k.quorum == nil || s.quorum.epoch > k.quorum.epoch:
			k.quorum = s.quorum
		}
	}
	return k
}

// place finds the pods of the nodes: by the hosts that they advertise, then as before, then by number. It brings known
// up to date.
func (k *cluster) place(known map[int32]string) {
	hosts := map[int32][]string{}
	for _, a := range k.answers {
		for _, b := range cmp.Or(a.Value, &report{}).brokers {
			hosts[b.NodeID] = append(hosts[b.NodeID], b.Host)
		}
	}
	for _, advertised := range []map[int32][]string{hosts, cmp.Or(k.quorum, &quorum{}).hosts} {
		match.ByAddress(k.podOf, k.pods, advertised, func(node int32) []string { return k.replaced(advertised[node]) })
	}
	for node, pod := range k.podOf {
		k.nodeOf[pod] = node
	}
	for node, pod := range known {
		k.take(node, pod)
	}
	k.count()
	clear(known)
	maps.Copy(known, k.podOf)
}

func (k *cluster) take(node int32, pod string) {
	_, placed := k.nodeOf[pod]
	if k.podOf[node] == "" && !placed && k.pods.Get(pod) != nil {
		k.podOf[node], k.nodeOf[pod] = pod, node
	}
}

// replaced exchanges the host name of a pod that is gone for the name of its replacement, which keeps the node.
func (k *cluster) replaced(hosts []string) []string {
	hosts = slices.Compact(slices.Clone(hosts))
	for i, host := range hosts {
		hosts[i] = match.Replacement(k.pods, host)
	}
	return hosts
}

// count places nodes by the node number of each set's first pod. Of two pods with one index, the replacement gets the
// node.
func (k *cluster) count() {
	first := map[string]int{}
	for _, p := range k.pods.All() {
		if n, err := strconv.Atoi(p.Annotations[firstIDAnnotation]); err == nil {
			first[p.Set] = n
		}
	}
	names := slices.SortedFunc(maps.Keys(maps.Collect(k.pods.All())), func(a, b string) int {
		return cmp.Or(cmp.Compare(k.pods.Get(b).Incarnation, k.pods.Get(a).Incarnation), cmp.Compare(a, b))
	})
	for _, name := range names {
		p := k.pods.Get(name)
		if n, counted := first[p.Set]; counted {
			k.take(int32(n+p.Index), name)
		}
	}
}

// name of a node in facts.
func (k *cluster) name(node int32) string {
	if pod := k.podOf[node]; pod != "" {
		return pod
	}
	return fmt.Sprintf("node-%d", node)
}

// voters are the pods of the controllers, as the leading controller reports them.
func (k *cluster) voters() []string {
	var pods []string
	for node, f := range k.quorum.nodes {
		if f.voter {
			pods = append(pods, k.name(node))
		}
	}
	for node, directory := range k.quorum.replaced {
		pods = append(pods, formerName(node, directory))
	}
	return pods
}

// brokers are the pods whose broker answers, the best informed ones first.
func (k *cluster) brokers(most int) []string {
	var pods []string
	for pod, a := range k.answers {
		if a.Value != nil && len(a.Value.brokers) > 0 {
			pods = append(pods, pod)
		}
	}
	lag := func(pod string) int64 {
		if k.quorum == nil {
			return 0
		}
		node, placed := k.nodeOf[pod]
		if state := k.quorum.nodes[node]; placed && state.caughtUp {
			return state.lag
		}
		return math.MaxInt64 // whoever reads no metadata tells what was, and is not listed after a while
	}
	slices.SortFunc(pods, func(a, b string) int { return cmp.Or(cmp.Compare(lag(a), lag(b)), cmp.Compare(a, b)) })
	return pods[:min(len(pods), most)]
}

// shards are the partitions by name.
func (k *cluster) shards(t *table) map[string]*facts.Shard {
	shards := map[string]*facts.Shard{}
	names := func(nodes []int32) []string {
		pods := make([]string, 0, len(nodes))
		for _, node := range nodes {
			pods = append(pods, k.name(node))
		}
		return pods
	}
	for _, topic := range t.topics {
		least, there := t.minInSync[*topic.Topic]
		if !there {
			continue // deleted meanwhile
		}
		for _, p := range topic.Partitions {
			// A setting above the number of replicas counts as that number (Partition.effectiveMinIsr, since 3.7).
			s := &facts.Shard{Replicas: names(p.Replicas), InSync: names(p.ISR), MinInSync: min(least, len(p.Replicas))}
			if p.Leader >= 0 {
				s.Leader = k.name(p.Leader)
			}
			shards[fmt.Sprintf("%s-%d", *topic.Topic, p.Partition)] = s
		}
	}
	return shards
}

// hidden tells of a topic that some broker holds and that is not listed. Kafka says nothing of topics that the user may
// not describe.
func (k *cluster) hidden(t *table) string {
	if t == nil {
		return ""
	}
	listed := map[string]bool{}
	for _, topic := range t.topics {
		listed[*topic.Topic] = true
	}
	for _, pod := range slices.Sorted(maps.Keys(k.answers)) {
		if s := k.answers[pod].Value; s != nil {
			for _, topic := range s.topics {
				if !listed[topic] {
					return fmt.Sprintf("%s holds topic %s, which is not listed; the user needs Describe and DescribeConfigs on all topics", pod, topic)
				}
			}
		}
	}
	return ""
}

// lost says whether a voter or a partition's replica has no known pod. That node may run in any pod without a known
// node, so nothing is known of those pods.
func (k *cluster) lost(t *table) bool {
	if k.quorum != nil {
		for node, f := range k.quorum.nodes {
			if f.voter && k.podOf[node] == "" {
				return true
			}
		}
	}
	if t == nil {
		return false
	}
	for _, topic := range t.topics {
		for _, p := range topic.Partitions {
			if slices.ContainsFunc(p.Replicas, func(node int32) bool { return k.podOf[node] == "" }) {
				return true
			}
		}
	}
	return false
}
