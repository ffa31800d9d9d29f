package elasticsearch

import (
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// voting is the voting configuration. A majority of the committed configuration elects the master. It need not have all
// master-eligible nodes: the master keeps its size odd, and leaves out excluded nodes. It does not shrink from three by
// itself, so it may have nodes that are gone (Elasticsearch's reference, "Voting configurations").
type voting struct {
	// Committed are IDs. It is empty before Elasticsearch 7, where all master-eligible nodes vote.
	Committed  []string    `json:"last_committed_config"`
	Exclusions []exclusion `json:"voting_config_exclusions"`
}

// exclusion keeps a node from voting, and from becoming master, until it is deleted.
type exclusion struct {
	ID   string `json:"node_id"`
	Name string `json:"node_name"`
}

// excludedNames returns the names of the nodes that are excluded from voting.
func (v voting) excludedNames() []any {
	names := []any{}
	for _, e := range v.Exclusions {
		if e.Name == "_absent_" { // it was excluded by its ID, after it had left
			e.Name = e.ID
		}
		names = append(names, e.Name)
	}
	return names
}

// applyVotingConfig sets each member's vote from the committed voting configuration, in place of the vote that its roles suggest.
// It adds the voters that have no pod.
func (k *cluster) applyVotingConfig(members map[string]*facts.Member) {
	if len(k.state.voting.Committed) == 0 {
		return
	}
	votes := map[string]bool{}
	var gone []string
	for _, id := range slices.Sorted(slices.Values(k.state.voting.Committed)) {
		name := k.podOrNodeName(id)
		_, joined := k.state.Nodes[id]
		switch {
		case members[name] != nil:
			votes[name] = true
		case joined:
			votes[name] = true
			members[name] = &facts.Member{Role: facts.RoleFollower, Healthy: new(true), CaughtUp: new(true), Unknown: map[string]string{}}
		default:
			gone = append(gone, id)
		}
	}
	hasJoinedNode := map[string]bool{}
	for id := range k.state.Nodes {
		hasJoinedNode[k.podOrNodeName(id)] = true
	}
	// A pod that has never answered may run a voter that is gone. Its unknown vote counts, so that voter gets no row.
	unknownPods := 0
	for name, m := range members {
		if len(gone) > 0 && k.nodes[name] == nil && !hasJoinedNode[name] {
			unknownPods++
			continue
		}
		m.Voter = new(votes[name])
		delete(m.Unknown, "voter")
	}
	for _, id := range gone[min(unknownPods, len(gone)):] {
		members[id] = &facts.Member{Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{"role": "no pod runs this node"}}
	}
}

// sparesAndAbsent returns the master-eligible members without a vote, and the voters that are down and have no pod.
func (k *cluster) sparesAndAbsent(members map[string]*facts.Member) (spares, absent []any) {
	spares, absent = []any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		m := members[name]
		n := k.nodes[name]
		_, isPod := k.answers[name]
		switch {
		case !isPod && !*m.Healthy:
			absent = append(absent, name)
		case n != nil && n.isMasterEligible() && !*m.Voter:
			spares = append(spares, name)
		}
	}
	return spares, absent
}

// possibleMasters returns the other nodes of the cluster that could be elected. A voting-only node votes and is never the master.
func (k *cluster) possibleMasters() []any {
	var names []string
	for id, listed := range k.state.Nodes {
		name := k.podOrNodeName(id)
		n := k.nodes[name]
		if n == nil {
			n = &node{roles: listed.Roles}
		}
		eligible := n.isMasterEligible() || slices.Contains(k.state.voting.Committed, id)
		excluded := slices.ContainsFunc(k.state.voting.Exclusions, func(e exclusion) bool { return e.ID == id })
		if eligible && !excluded && !slices.Contains(n.roles, "voting_only") && name != k.master {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return ask.List(names)
}
