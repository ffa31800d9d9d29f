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
	// shards are as they were last believed.
	shards map[string]*facts.Shard
}

// ClusterKind makes collectors that find what the servers want to see beneath the directory: see client.Secrets.
func ClusterKind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		return &clusterCollector{access: accessTo(dir, a, settings), known: map[string]string{}, mixed: match.Mixed{}}
	}
}

// node is one pod and the result of asking its server.
type node struct {
	pod string
	ask.Answer[client.Member]
}

// Collect asks the server of every pod that Kubernetes runs, in parallel, and makes facts of the answers. It never
// fails as a whole: who does not answer is unknown.
func (c *clusterCollector) Collect(ctx context.Context, s *facts.Snapshot, _ time.Time) (*facts.Facts, error) {
	var targets []*node
	for pod, answer := range askServers(ctx, c.access, s, client.AskMember) {
		targets = append(targets, &node{pod, answer})
	}
	return c.facts(targets), nil
}

// facts makes the normal form of the answers.
func (c *clusterCollector) facts(targets []*node) *facts.Facts {
	slices.SortFunc(targets, func(a, b *node) int { return cmp.Compare(a.pod, b.pod) })
	g := newCluster(targets, c.known)
	c.shards = g.shards(c.shards)
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Shards: c.shards, Raw: g.raw(c.shards)}
	answered := map[string]bool{}
	for _, t := range targets {
		f.Members[t.pod], answered[t.pod] = g.member(t), t.view() != nil
	}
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

// view is how the pod's node sees the cluster; nil when it does not tell.
func (t *node) view() *client.View {
	if t.Value == nil {
		return nil
	}
	return t.Value.View
}

// id is empty when the node does not report it.
func (t *node) id() string {
	if v := t.view(); v != nil {
		return v.Self.ID
	}
	return ""
}

// alone says that the pod's node is new, or was removed: it knows no other one and has no slots.
func (t *node) alone() bool {
	v := t.view()
	return v != nil && len(v.Nodes) == 1 && len(v.Self.Slots) == 0
}
