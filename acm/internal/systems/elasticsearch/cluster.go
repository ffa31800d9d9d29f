package elasticsearch

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// cluster combines the answers of one collection.
type cluster struct {
	answers map[string]ask.Answer[node]
	// nodes has each pod's node, from this collection or else from the pod's last answer.
	nodes map[string]*node
	podOf map[string]string
	// master is the pod of the master; empty when there is none.
	master string
	// state is the master's answer. If it is nil, whyNoState has the reason.
	state      *state
	whyNoState string
	// fixedReplicas and explanation are set only while copies stay unassigned: see inspectUnassigned.
	fixedReplicas map[string]bool
	explanation   explanation
}

// newCluster combines the answers and finds the master. It updates known, the last node of each pod.
func newCluster(answers map[string]ask.Answer[node], known map[string]*node) *cluster {
	k := &cluster{answers: answers, nodes: known, podOf: map[string]string{}, whyNoState: "there is no master to ask"}
	for n, pod := range match.ByAnswer(known, answers, func(a ask.Answer[node]) *node { return a.Value }) {
		if k.podOf[n.id] == "" || answers[pod].Value != nil {
			k.podOf[n.id] = pod
		}
	}
	if match.HasSeveralClusters(ask.Values(answers), func(n *node) string { return n.cluster }) {
		match.DropAnswers(answers)
		k.whyNoState = match.SeveralClusters
	}
	k.findMaster()
	return k
}

// findMaster sets k.master to the pod whose node names itself as master, if more nodes name it than any other node, answering or not.
func (k *cluster) findMaster() {
	timesNamed := map[string]int{}
	for _, a := range k.answers {
		if a.Value != nil && a.Value.master != "" {
			timesNamed[a.Value.master]++
		}
	}
	for pod, a := range k.answers {
		n := a.Value
		if n != nil && n.master == n.id && election.Wins(n.id, timesNamed) {
			k.master = pod
		}
	}
}

// podOrNodeName returns the pod of the node with the ID. Without a known pod it returns the node's name, which is its pod's name
// by default, or else the ID.
func (k *cluster) podOrNodeName(id string) string {
	return cmp.Or(k.podOf[id], k.state.Nodes[id].Name, id)
}

// buildFacts returns all facts except the election.
func (k *cluster) buildFacts() *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	for pod, a := range k.answers {
		f.Members[pod] = k.buildMember(pod, a)
	}
	nodes := map[string]any{}
	for pod, n := range k.nodes {
		nodes[pod] = map[string]any{"name": n.name, "roles": ask.List(n.roles)}
	}
	raw := map[string]any{"nodes": nodes}
	if k.state != nil {
		f.Shards = k.buildShards()
		raw["health"] = k.state.health
		raw["excluded"] = k.excludedPods()
		if missing := k.missingCopies(); len(missing) > 0 {
			raw["missing_copies"] = missing
		}
		k.applyVotingConfig(f.Members)
		k.markPossibleLastCopies(f)
		raw["spares"], raw["absent_voters"] = k.sparesAndAbsent(f.Members)
		raw["successors"] = k.possibleMasters()
		raw["voting_exclusions"] = k.state.voting.excludedNames()
	}
	f.Raw = raw
	return f
}

// markPossibleLastCopies marks the data nodes that answer while no copy of a shard is assigned. The routing table does not say on whose
// disk that shard is.
func (k *cluster) markPossibleLastCopies(f *facts.Facts) {
	lost := ""
	for id, shard := range f.Shards {
		isUnplaced := len(shard.InSync) == 0 && !slices.ContainsFunc(shard.Replicas, func(name string) bool { return f.Members[name] != nil })
		if isUnplaced && (lost == "" || id < lost) {
			lost = id
		}
	}
	for _, pod := range k.dataPods() {
		if lost != "" && k.answers[pod].Value != nil {
			f.Members[pod].Unshared = "may have the last copy of shard " + lost + ", which is unassigned"
		}
	}
}

// buildMember returns the member of one pod. Its vote follows from its roles, until applyVotingConfig corrects it.
func (k *cluster) buildMember(pod string, a ask.Answer[node]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	n := k.nodes[pod]
	switch {
	case n == nil:
		why := "the pod's node has never answered: " + cmp.Or(a.Refused, a.Failure)
		m.SetUnknown(why, "role", "voter")
	case pod == k.master:
		m.Role = facts.RoleLeader
		m.Voter = new(true)
	case n.isMasterEligible():
		m.Role = facts.RoleFollower
		m.Voter = new(true)
	default:
		m.Role = facts.RoleObserver
		m.Voter = new(false)
	}
	if a.Value != nil { // a node generates its ID when it starts on an empty path.data, and keeps it there
		m.DirectoryID = a.Value.id
	}
	switch {
	case a.Value == nil:
		a.FillUnanswered(m)
	case k.state == nil:
		m.Healthy = new(true)
		m.Unknown["caught_up"] = k.whyNoState
	default:
		_, joined := k.state.Nodes[a.Value.id]
		m.Healthy = new(true)
		// For a while, a master that was cut off still lists the nodes that no longer follow it.
		m.CaughtUp = new(joined && a.Value.master == k.nodes[k.master].id)
	}
	switch {
	case k.state == nil:
		m.Unknown["shards"] = k.whyNoState
	case n == nil && k.hasNodeWithoutPod():
		m.Unknown["shards"] = "the pod has never answered, and may run a node of the cluster that has no known pod"
	case n != nil && n.cluster != "" && n.cluster != k.nodes[k.master].cluster:
		m.Unknown["shards"] = "its node was last seen in another cluster"
	}
	return m
}

// hasNodeWithoutPod reports whether some node has no known pod. That node may run in any pod that has never answered.
func (k *cluster) hasNodeWithoutPod() bool {
	for id := range k.state.Nodes {
		if _, isPod := k.answers[k.podOrNodeName(id)]; !isPod {
			return true
		}
	}
	return false
}

// buildShards returns the shards of the master's routing table, named INDEX[NUMBER].
func (k *cluster) buildShards() map[string]*facts.Shard {
	shards := map[string]*facts.Shard{}
	dataPods := len(k.dataPods())
	for index, in := range k.state.Routing.Indices {
		for number, copies := range in.Shards {
			shards[fmt.Sprintf("%s[%s]", index, number)] = k.buildShard(copies, dataPods)
		}
	}
	return shards
}

// buildShard returns the shard with these copies. Unassigned copies count as replicas if no copy is in sync. They also count
// if only one is, and either another pod could take a copy or a copy has lost its node.
func (k *cluster) buildShard(copies []shardCopy, dataPods int) *facts.Shard {
	s := &facts.Shard{Replicas: []string{}, InSync: []string{}, MinInSync: 1}
	var unassigned []string
	for _, c := range copies {
		if c.isUnassigned() {
			unassigned = append(unassigned, fmt.Sprint(facts.UnassignedPrefix, len(unassigned)+1))
			continue
		}
		pod := k.podOrNodeName(c.Node)
		s.Replicas = append(s.Replicas, pod)
		// A move goes on when its target is excluded, and ends with the source's copy deleted.
		if c.State == "RELOCATING" && c.Target != "" {
			s.Replicas = append(s.Replicas, k.podOrNodeName(c.Target))
		}
		if c.serves() {
			s.InSync = append(s.InSync, pod)
			if c.Primary {
				s.Leader = pod
			}
		}
	}
	// The master forgets a node that has left. If that node has no pod, its unassigned copies are the only trace of it.
	lacksSecondCopy := len(s.InSync) == 1 && (dataPods > 1 || slices.ContainsFunc(copies, shardCopy.lostItsNode))
	if len(s.InSync) == 0 || lacksSecondCopy {
		s.Replicas = append(s.Replicas, unassigned...)
	}
	return s
}

// dataPods returns the pods that may hold data, including pods whose roles are unknown.
func (k *cluster) dataPods() (pods []string) {
	isDataRole := func(role string) bool { return strings.HasPrefix(role, "data") }
	for pod := range k.answers {
		n := k.nodes[pod]
		if n == nil || slices.ContainsFunc(n.roles, isDataRole) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// missingCopies counts, for each data pod, the shards that miss a copy and have none on that pod. Its former volume may have had the copy.
// A shard without any copy that serves is left out, since nothing could be copied from it.
func (k *cluster) missingCopies() map[string]any {
	short := 0
	servedBy := map[string]int{}
	for index, in := range k.state.Routing.Indices {
		isMissing := func(c shardCopy) bool { return k.isMissing(index, c) }
		for _, copies := range in.Shards {
			if !slices.ContainsFunc(copies, isMissing) || !slices.ContainsFunc(copies, shardCopy.serves) {
				continue
			}
			short++
			for _, c := range copies {
				if c.serves() {
					servedBy[k.podOrNodeName(c.Node)]++
				}
			}
		}
	}
	missing := map[string]any{}
	for _, pod := range k.dataPods() {
		if count := short - servedBy[pod]; count > 0 {
			missing[pod] = float64(count)
		}
	}
	return missing
}

// excludedPods returns the pods whose nodes match the allocation filter, and so get no shards.
func (k *cluster) excludedPods() []any {
	pods := []any{}
	for _, pod := range slices.Sorted(maps.Keys(k.nodes)) {
		matchesNode := func(pattern string) bool {
			matches, err := path.Match(pattern, k.nodes[pod].name)
			return err == nil && matches
		}
		if slices.ContainsFunc(k.state.excluded, matchesNode) {
			pods = append(pods, pod)
		}
	}
	return pods
}
