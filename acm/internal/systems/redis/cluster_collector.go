package redis

import (
	"cmp"
	"context"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// clusterCollector asks the nodes of one cluster.
type clusterCollector struct {
	access
	// known remembers which node a pod had last.
	known map[string]string
	mixed match.Mixed
	// shards are those of the last collection.
	shards  map[string]*facts.Shard
	offsets offsets
}

// ClusterKind returns the constructor of collectors for a Redis Cluster. The credentials are below dir: see client.Secrets.
func ClusterKind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		c := &clusterCollector{access: accessTo(dir, a, settings), known: map[string]string{}, mixed: match.Mixed{}}
		c.offsets.Window = collectorapi.MaxLag(settings)
		return c
	}
}

// node is one pod and the result of asking its server.
type node struct {
	pod string
	ask.Answer[client.Member]
}

// Collect queries the server of every running pod in parallel, and returns the facts. It never fails as a whole: a server that does not
// answer is unknown.
func (c *clusterCollector) Collect(ctx context.Context, s *facts.Snapshot, now time.Time) (*facts.Facts, error) {
	var targets []*node
	for pod, answer := range askServers(ctx, c.access, s, client.AskMember) {
		targets = append(targets, &node{pod, answer})
	}
	return c.buildFacts(targets, now), nil
}

// buildFacts converts the answers to facts.
func (c *clusterCollector) buildFacts(targets []*node, now time.Time) *facts.Facts {
	slices.SortFunc(targets, func(a, b *node) int { return cmp.Compare(a.pod, b.pod) })
	c.offsets.Begin(now)
	g := newCluster(targets, c.known)
	g.offsets = &c.offsets
	c.shards = g.buildShards(c.shards)
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Shards: c.shards, Raw: g.rawFacts(c.shards)}
	answered := map[string]bool{}
	for _, t := range targets {
		f.Members[t.pod] = g.buildMember(t)
		answered[t.pod] = t.clusterView() != nil
	}
	f.WarmingUp = c.offsets.WarmingUp()
	c.mixed.Observe(answered, g.several)
	for pod := range c.mixed {
		if g.several {
			f.Members[pod].Unknown["shards"] = match.SeveralClusters
		} else if g.view == nil || g.view.Node(c.known[pod]) == nil {
			f.Members[pod].Unknown["shards"] = match.OtherCluster
		}
	}
	return f
}

// clusterView returns the node's view of the cluster, or nil if it has not reported one.
func (t *node) clusterView() *client.View {
	if t.Value == nil {
		return nil
	}
	return t.Value.View
}

// nodeID returns the node's ID, or "" if it has not reported one.
func (t *node) nodeID() string {
	if v := t.clusterView(); v != nil {
		return v.Self.ID
	}
	return ""
}

// isAlone reports whether the node knows no other node and has no slots. It is then new, or was removed.
func (t *node) isAlone() bool {
	v := t.clusterView()
	return v != nil && len(v.Nodes) == 1 && len(v.Self.Slots) == 0
}
