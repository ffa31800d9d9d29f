package httpjson

import (
	"cmp"
	"context"
	"fmt"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// clusterFacts are the facts about the whole application from the request cluster. A fact that it does not give is nil.
type clusterFacts struct {
	members  map[string]*facts.Member
	shards   map[string]*mappedShard
	election *leadership
	raw      map[string]any
	// unknown has the reason for each missing fact, by name.
	unknown map[string]any
}

// leadership is the result of the mapping cluster.election.
type leadership struct {
	Leader     string `json:"leader"`
	InProgress bool   `json:"in_progress"`
}

// queryCluster sends the request cluster, and runs each of its mappings on the answer.
func (c *collection) queryCluster(ctx context.Context, q *ClusterRequest) *clusterFacts {
	found := &clusterFacts{unknown: map[string]any{}}
	ctx, cancel := ask.Within(ctx, ask.Timeout)
	defer cancel()
	reply, err := c.sendRequest(ctx, Request{URL: q.URL, Headers: q.Headers, Method: q.Method, Body: q.Body, Status: q.Status, Credentials: true}, "", nil, "")
	if err != nil {
		found.unknown["cluster"] = bound.Reason(err)
		return found
	}
	found.raw = mapClusterFact[map[string]any](ctx, found, "raw", q.Raw, reply)
	found.election = mapClusterFact[*leadership](ctx, found, "election", q.Election, reply)
	found.shards = mapClusterFact[map[string]*mappedShard](ctx, found, "shards", q.Shards, reply, rejectNullsInShards)
	if why := whyShardsIncomplete(found.shards); why != "" {
		found.shards = nil
		found.unknown["shards"] = why
	}
	for pod, row := range mapClusterFact[map[string]any](ctx, found, "members", q.Members, reply) {
		if found.members == nil {
			found.members = map[string]*facts.Member{}
		}
		m, err := memberOf(row, c.settings.Conditions)
		if err != nil {
			m = &facts.Member{Unknown: map[string]string{"healthy": err.Error()}}
		}
		q.Members.forgetGuesses(m, reply)
		found.members[pod] = m
	}
	return found
}

// mapClusterFact runs one mapping, and decodes its result.
// If that or a check fails, it stores the reason in found.unknown and returns the zero value.
func mapClusterFact[T any](ctx context.Context, found *clusterFacts, name string, m Mapping, reply answer, checks ...func(value any) error) T {
	var fact, none T
	value, err := reply.applyMapping(ctx, m)
	for _, check := range checks {
		err = cmp.Or(err, check(value))
	}
	if err == nil && value != nil {
		err = decodeInto(value, &fact)
	}
	if err != nil {
		found.unknown[name] = bound.Reason(err)
		return none
	}
	return fact
}

// rejectNullsInShards returns an error if a shard has a null in any field but the leader.
// A null would read as min_in_sync 0, or as a copy without a name.
func rejectNullsInShards(value any) error {
	shards, _ := value.(map[string]any)
	for id, value := range shards {
		shard, _ := value.(map[string]any)
		for field, fieldValue := range shard {
			if field != "leader" && facts.Known(fieldValue) == nil {
				return fmt.Errorf("shard %s: %s: %s", id, field, notInAnswer)
			}
		}
	}
	return nil
}

// whyShardsIncomplete returns a message if a shard lacks replicas or in_sync, and otherwise "".
// Without every shard, it is unknown which data a pod has.
func whyShardsIncomplete(shards map[string]*mappedShard) string {
	for id, s := range shards {
		if s == nil || s.Replicas == nil || s.InSync == nil {
			return fmt.Sprintf("shard %s: want {leader, replicas: [pod], in_sync: [pod], min_in_sync}", id)
		}
	}
	return ""
}

// observeElection returns the election from the mapping cluster.election. Without that mapping, it goes by the members' roles.
func (c *Collector) observeElection(members map[string]*facts.Member, found *clusterFacts, now float64) *facts.Election {
	if e := found.election; e != nil {
		return c.election.Observe(e.Leader, 0, e.InProgress, now)
	}
	if q := c.settings.Cluster; q != nil && q.Election.code != nil {
		return c.election.Lose()
	}
	var leaders []string
	anyRoleKnown := false
	for pod, m := range members {
		anyRoleKnown = anyRoleKnown || m.Role != ""
		if m.Role == facts.RoleLeader {
			leaders = append(leaders, pod)
		}
	}
	switch {
	case !anyRoleKnown:
		return c.election.Lose()
	case len(leaders) == 1:
		return c.election.Observe(leaders[0], 0, false, now)
	}
	return c.election.Observe("", 0, true, now)
}
