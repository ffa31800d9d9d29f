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

// cluster is what all answers together say.
type cluster struct {
	answers map[string]ask.Answer[node]
	// nodes by pod: as they say, or as they last said.
	nodes map[string]*node
	podOf map[string]string
	// master is the pod of the master; empty when there is none.
	master string
	// state is the master's answer. It is nil when there is none; noState says why.
	state   *state
	noState string
}

// newCluster brings known up to date.
func newCluster(answers map[string]ask.Answer[node], known map[string]*node) *cluster {
	k := &cluster{answers: answers, nodes: known, podOf: map[string]string{}, noState: "there is no master to ask"}
	for n, pod := range match.ByAnswer(known, answers, func(a ask.Answer[node]) *node { return a.Value }) {
		if k.podOf[n.id] == "" || answers[pod].Value != nil {
			k.podOf[n.id] = pod
		}
	}
	if match.HasSeveralClusters(ask.Values(answers), func(n *node) string { return n.cluster }) {
		match.DropAnswers(answers)
		k.noState = match.SeveralClusters
	}
	k.elect()
	return k
}

// elect finds the master: it names itself, and more nodes name it than any other, which may be silent.
func (k *cluster) elect() {
	named := map[string]int{}
	for _, a := range k.answers {
		if a.Value != nil && a.Value.master != "" {
			named[a.Value.master]++
		}
	}
	for pod, a := range k.answers {
		if a.Value != nil && a.Value.master == a.Value.id && election.Wins(a.Value.id, named) {
			k.master = pod
		}
	}
}

// podAt names a node by its pod. A node without a known pod keeps its own name, which is its pod's name by default.
func (k *cluster) podAt(id string) string { return cmp.Or(k.podOf[id], k.state.Nodes[id].Name, id) }

func (k *cluster) facts() *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	for pod, a := range k.answers {
		f.Members[pod] = k.member(pod, a)
	}
	nodes := map[string]any{}
	for pod, n := range k.nodes {
		nodes[pod] = map[string]any{"name": n.name, "roles": ask.List(n.roles)}
	}
	raw := map[string]any{"nodes": nodes}
	if k.state != nil {
		f.Shards = k.shards()
		raw["health"], raw["excluded"] = k.state.health, k.excluded()
		k.vote(f.Members)
		raw["spares"], raw["absent_voters"] = k.sparesAndAbsent(f.Members)
		raw["successors"], raw["voting_exclusions"] = k.successors(), k.state.voting.excludedNames()
	}
	f.Raw = raw
	return f
}

func (k *cluster) member(pod string, a ask.Answer[node]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	n := k.nodes[pod]
	switch {
	case n == nil:
		why := "the pod's node has never answered: " + cmp.Or(a.Refused, a.Failure)
		m.SetUnknown(why, "role", "voter")
	case pod == k.master:
		m.Role, m.Voter = facts.RoleLeader, new(true)
	case n.eligible():
		m.Role, m.Voter = facts.RoleFollower, new(true)
	default:
		m.Role, m.Voter = facts.RoleObserver, new(false)
	}
	switch {
	case a.Value == nil:
		a.Unanswered(m)
	case k.state == nil:
		m.Healthy, m.Unknown["caught_up"] = new(true), k.noState
	default:
		_, joined := k.state.Nodes[a.Value.id]
		// A master that was cut off lists those that have given it up for a while.
		m.Healthy, m.CaughtUp = new(true), new(joined && a.Value.master == k.nodes[k.master].id)
	}
	switch {
	case k.state == nil:
		m.Unknown["shards"] = k.noState
	case n == nil && k.withoutPod():
		m.Unknown["shards"] = "not known which node runs here, and there is one without a pod"
	case n != nil && n.cluster != "" && n.cluster != k.nodes[k.master].cluster:
		m.Unknown["shards"] = "its node was last seen in another cluster"
	}
	return m
}

// withoutPod says whether some node has no known pod. That node may run in any pod that has never answered.
func (k *cluster) withoutPod() bool {
	for id := range k.state.Nodes {
		if _, isPod := k.answers[k.podAt(id)]; !isPod {
			return true
		}
	}
	return false
}

func (k *cluster) shards() map[string]*facts.Shard {
	shards, takers := map[string]*facts.Shard{}, k.takers()
	for index, in := range k.state.Routing.Indices {
		for number, copies := range in.Shards {
			shards[fmt.Sprintf("%s[%s]", index, number)] = k.shard(copies, takers)
		}
	}
	return shards
}

func (k *cluster) shard(copies []shardCopy, takers int) *facts.Shard {
	s := &facts.Shard{Replicas: []string{}, InSync: []string{}, MinInSync: 1}
	var nowhere []string
	for _, c := range copies {
		if c.Node == "" {
			nowhere = append(nowhere, fmt.Sprintf("unassigned-%d", len(nowhere)+1))
			continue
		}
		pod := k.podAt(c.Node)
		s.Replicas = append(s.Replicas, pod)
		// A move goes on when its target is excluded, and ends with the source's copy deleted.
		if c.State == "RELOCATING" && c.Target != "" {
			s.Replicas = append(s.Replicas, k.podAt(c.Target))
		}
		// A copy that is moved serves until the move is done.
		if c.State == "STARTED" || c.State == "RELOCATING" {
			s.InSync = append(s.InSync, pod)
			if c.Primary {
				s.Leader = pod
			}
		}
	}
	// The master forgets a node that has left. If that node has no pod, only its copies tell of it.
	if len(s.InSync) == 0 || len(s.InSync) == 1 && (takers > 1 || slices.ContainsFunc(copies, shardCopy.lost)) {
		s.Replicas = append(s.Replicas, nowhere...)
	}
	return s
}

// takers counts the pods that may hold data, including pods whose roles are unknown.
func (k *cluster) takers() int {
	count := 0
	for pod := range k.answers {
		if n := k.nodes[pod]; n == nil || slices.ContainsFunc(n.roles, func(role string) bool { return strings.HasPrefix(role, "data") }) {
			count++
		}
	}
	return count
}

// excluded are the pods that the master keeps free of shards.
func (k *cluster) excluded() []any {
	pods := []any{}
	for _, pod := range slices.Sorted(maps.Keys(k.nodes)) {
		if slices.ContainsFunc(k.state.excluded, func(pattern string) bool {
			matches, err := path.Match(pattern, k.nodes[pod].name)
			return err == nil && matches
		}) {
			pods = append(pods, pod)
		}
	}
	return pods
}
