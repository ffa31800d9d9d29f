package redis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// cluster combines the answers of one collection from a Redis Cluster.
type cluster struct {
	// targets by pod, sorted.
	targets []*node
	byPod   map[string]*node
	// podOf has the pod of each node ID.
	podOf map[string]string
	// known has the last reported node ID of each pod.
	known map[string]string
	// view is the one on which a majority of the masters agrees; nil when there is none.
	view *client.View
	// several is true if nodes of different clusters answer.
	several bool
	offsets *offsets
	// layouts has the slotLayout of each view. Each shard asks for those of all pods.
	layouts map[*client.View]string
}

// disagreement is the reason for unknown facts while there is no agreed view.
const disagreement = "no majority of the masters answers and agrees on who has which slots"

// newCluster combines the answers, and picks the view of a majority of the masters. Of several such views it picks the newest.
func newCluster(targets []*node, known map[string]string) *cluster {
	g := &cluster{targets: targets, byPod: map[string]*node{}, known: known, layouts: map[*client.View]string{}}
	votes := map[string]int{}
	for _, t := range targets {
		g.byPod[t.pod] = t
		v := t.clusterView()
		if v == nil {
			continue
		}
		g.layouts[v] = slotLayout(v)
		if v.Self.IsMasterWithSlots() {
			votes[g.layouts[v]]++
		}
	}
	g.podOf = match.ByAnswer(known, g.byPod, (*node).nodeID)
	var agreed []*client.View
	for _, t := range targets {
		v := t.clusterView()
		if v == nil || votes[g.layouts[v]] <= len(v.Masters())/2 {
			continue
		}
		agreed = append(agreed, v)
		if g.view == nil || highestEpoch(v) > highestEpoch(g.view) {
			g.view = v
		}
	}
	// Epochs of different clusters cannot be compared. And in one cluster's view, the other cluster's nodes have no
	// data.
	isUnrelated := func(v *client.View) bool { return v.Node(g.view.Self.ID) == nil && g.view.Node(v.Self.ID) == nil }
	g.several = slices.ContainsFunc(agreed, isUnrelated) || slices.ContainsFunc(targets, g.isOfOtherCluster)
	if g.several {
		g.view = nil
	}
	return g
}

// isOfOtherCluster reports whether the pod's node is of another cluster than the view, even one whose masters have no majority
// among the pods. A cluster has no ID, but a node keeps its own for good (the cluster specification, "Cluster node
// attributes"). So two clusters have slots each, and no node in common.
func (g *cluster) isOfOtherCluster(t *node) bool {
	v := t.clusterView()
	if g.view == nil || v == nil {
		return false
	}
	hasSlots := slices.ContainsFunc(v.Nodes, (*client.Node).IsMasterWithSlots)
	isInView := func(n *client.Node) bool { return g.view.Node(n.ID) != nil }
	return hasSlots && !slices.ContainsFunc(v.Nodes, isInView)
}

// slotLayout returns which master has which slots, as a string by which views can be compared.
func slotLayout(v *client.View) string {
	var text strings.Builder
	for _, m := range v.Masters() {
		fmt.Fprintln(&text, m.ID, m.Slots)
	}
	return text.String()
}

// highestEpoch returns the last epoch in which a master of the view got slots.
func highestEpoch(v *client.View) int64 {
	var epoch int64
	for _, m := range v.Masters() {
		epoch = max(epoch, m.Epoch)
	}
	return epoch
}

// liveMaster returns the pod of the master with the ID. It returns nil unless that node answers as a master with slots, has loaded its data,
// and no master has marked it as failed.
func (g *cluster) liveMaster(master string) *node {
	t := g.byPod[g.podOf[master]]
	if t == nil || t.clusterView() == nil {
		return nil
	}
	if !t.clusterView().Self.IsMasterWithSlots() || t.Value.Loading {
		return nil
	}
	for _, other := range g.targets {
		v := other.clusterView()
		if v == nil || !v.Self.IsMasterWithSlots() {
			continue
		}
		if n := v.Node(master); n != nil && n.HasFlag("fail") {
			return nil
		}
	}
	return t
}

// agreesWithView reports whether the pod's node has the same slot layout as the agreed view.
func (g *cluster) agreesWithView(t *node) bool {
	return t.clusterView() != nil && g.view != nil && g.layouts[t.clusterView()] == g.layouts[g.view]
}

// masterOf returns the ID of the master whose data the pod has; for a master its own ID. It is empty when there is none,
// or it is unknown.
func (g *cluster) masterOf(t *node) string {
	n := g.view.Node(g.known[t.pod])
	if g.agreesWithView(t) {
		n = t.clusterView().Self
	}
	switch {
	case n == nil:
		return ""
	case n.IsMasterWithSlots():
		return n.ID
	}
	return n.Master
}

// buildMember returns the row of one pod.
func (g *cluster) buildMember(t *node) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	g.setVoter(m, t)
	if why := g.whySlotsUnknown(t); why != "" {
		m.Unknown["shards"] = why
	}
	if t.Value == nil {
		t.FillUnanswered(m, "role", "lag")
		m.Condition = client.ConditionOfFailure(t.Failure)
		return m
	}
	m.Healthy = new(true)
	setLoadAndDisk(m, t.Value.Server)
	g.setRoleAndLag(m, t)
	if v := t.clusterView(); v != nil { // a node keeps its ID in nodes.conf (the cluster specification, "Cluster node attributes")
		m.DirectoryID = v.Self.ID
		m.Term = v.Self.Epoch
		// A master that returns before a failover passes its loss on to its replicas, which do not restart. Its offset is then that of its
		// snapshot, or 0 (the Redis documentation, "Safety of replication when master has persistence turned off"). 0 would mean unknown.
		m.Position = 1 + t.Value.Offset
	}
	return m
}

// whySlotsUnknown returns why the pod may have slots that no shard lists for it, or "".
// Nodes know each other only by ID, and CLUSTER FORGET leaves the forgotten node its slots and keys (the documentation of that command).
func (g *cluster) whySlotsUnknown(t *node) string {
	if g.view == nil {
		return "" // no shard has a leader then
	}
	v := t.clusterView()
	if v != nil && v.Self.IsMasterWithSlots() && g.view.Node(v.Self.ID) == nil {
		return "it has slots " + slotsName(v.Self.Slots) + ", and most masters do not list its node"
	}
	if g.known[t.pod] != "" {
		return ""
	}
	for _, master := range g.view.Masters() {
		if g.podOf[master.ID] == "" {
			return "the pod has never answered, and may run the master of slots " + slotsName(master.Slots) + ", which has no known pod"
		}
	}
	return ""
}

// setVoter sets whether the pod's node votes in failovers, which masters with slots do.
func (g *cluster) setVoter(m *facts.Member, t *node) {
	if g.view == nil {
		m.Unknown["voter"] = disagreement
		return
	}
	n := g.view.Node(g.known[t.pod])
	if n == nil && g.known[t.pod] == "" {
		m.Unknown["voter"] = "the pod's cluster node ID is unknown"
		return
	}
	m.Voter = new(n != nil && n.IsMasterWithSlots())
}

// setRoleAndLag sets the role, lag and caught_up of a server that answers.
func (g *cluster) setRoleAndLag(m *facts.Member, t *node) {
	v := t.clusterView()
	switch {
	case v == nil:
		m.SetUnknown(t.Value.Failure, "role", "caught_up", "lag", "shards")
	case t.isAlone():
		m.Role = facts.RoleObserver
		m.CaughtUp = new(true)
		m.Unknown["lag"] = "it knows no other node"
	case g.view == nil:
		m.SetUnknown(disagreement, "role", "caught_up", "lag")
	case !g.agreesWithView(t):
		m.CaughtUp = new(false)
		m.SetUnknown("it disagrees with most masters on who has which slots", "role", "lag")
	case v.Self.IsMasterWithSlots():
		m.Role = facts.RoleLeader
		m.CaughtUp = new(!t.Value.Loading)
		m.Lag = new(0.0)
	case v.Self.Master == "":
		m.Role = facts.RoleObserver
		m.CaughtUp = new(true) // it has nothing to copy
		m.Unknown["lag"] = "it has no slots and follows nobody"
	default:
		m.Role = facts.RoleFollower
		if master := g.liveMaster(v.Self.Master); master != nil {
			g.offsets.setLag(m, t.Value.Server, master.Value.Server)
		} else {
			m.SetUnknown(noMaster, "caught_up", "lag")
		}
	}
}

// buildShards returns a shard for each master with slots. A shard without a leader keeps its last state, less the pods that are gone.
// So do all shards while the masters agree on no view.
func (g *cluster) buildShards(last map[string]*facts.Shard) map[string]*facts.Shard {
	shards := map[string]*facts.Shard{}
	if g.view == nil {
		for id, s := range last {
			shards[id] = &facts.Shard{Replicas: g.existingPods(s.Replicas), InSync: g.existingPods(s.InSync), MinInSync: s.MinInSync}
		}
		if last == nil {
			return nil
		}
		return shards
	}
	for _, master := range g.view.Masters() {
		id := slotsName(master.Slots)
		shards[id] = g.buildShard(master.ID, last[id])
	}
	return shards
}

// buildShard returns the shard of the master with the ID. last is the shard of the previous collection, and may be nil.
func (g *cluster) buildShard(master string, last *facts.Shard) *facts.Shard {
	s := &facts.Shard{Replicas: []string{}, InSync: []string{}, MinInSync: 1}
	leader := g.liveMaster(master)
	for _, t := range g.targets {
		// A master that died has no slots any more, but still has its copy when it is back.
		wasReplica := last != nil && slices.Contains(last.Replicas, t.pod)
		mayReturn := wasReplica && !g.agreesWithView(t) && !t.isAlone() && g.masterOf(t) == ""
		if g.masterOf(t) != master && !mayReturn {
			continue
		}
		s.Replicas = append(s.Replicas, t.pod)
		if leader != nil && t.Value != nil && g.offsets.isInSync(t.Value.Server, leader.Value.Server) {
			s.InSync = append(s.InSync, t.pod)
		}
	}
	switch {
	case leader != nil:
		s.Leader = leader.pod
		s.MinInSync = leader.Value.MinReplicas + 1
	case last != nil:
		s.InSync = g.existingPods(last.InSync)
		s.MinInSync = last.MinInSync
	}
	return s
}

// existingPods returns those of the pods that still exist.
func (g *cluster) existingPods(pods []string) []string {
	return slices.DeleteFunc(slices.Clone(pods), func(pod string) bool { return g.byPod[pod] == nil })
}

// slotsName names a shard by its first slots, which it keeps when another node takes over.
func slotsName(slots []string) string {
	if len(slots) == 1 {
		return slots[0]
	}
	return fmt.Sprintf("%s and %d more", slots[0], len(slots)-1)
}

// hasIrreplaceableMaster reports whether the shard has replicas in sync, and none would take over by itself. The flag nofailover
// stands for cluster-replica-no-failover (the documentation of CLUSTER NODES).
func (g *cluster) hasIrreplaceableMaster(s *facts.Shard) bool {
	canTakeOver := func(pod string) bool {
		v := g.byPod[pod].clusterView()
		return pod != s.Leader && v != nil && !v.Self.HasFlag("nofailover")
	}
	return s.Leader != "" && len(s.InSync) > 1 && !slices.ContainsFunc(s.InSync, canTakeOver)
}

// rawFacts returns the facts for a bundle's own rules.
func (g *cluster) rawFacts(shards map[string]*facts.Shard) map[string]any {
	notOK := []any{}
	moving := []any{}
	volatile := []any{}
	nodes := map[string]any{}
	for _, t := range g.targets {
		v := t.clusterView()
		if v == nil {
			continue
		}
		if !v.OK {
			notOK = append(notOK, t.pod)
		}
		if len(v.Self.Moving) > 0 {
			moving = append(moving, t.pod)
		}
		if t.Value.Master && t.Value.Volatile {
			volatile = append(volatile, t.pod)
		}
		nodes[t.pod] = rawNodeFacts(t.Value)
	}
	copies := map[string]any{}
	irreplaceable := []any{}
	for _, slots := range slices.Sorted(maps.Keys(shards)) {
		s := shards[slots]
		copies[slots] = float64(len(s.InSync))
		if g.hasIrreplaceableMaster(s) {
			irreplaceable = append(irreplaceable, s.Leader)
		}
	}
	raw := map[string]any{"nodes": nodes, "copies": copies}
	if len(irreplaceable) > 0 {
		raw["irreplaceable"] = irreplaceable
	}
	if len(nodes) > 0 {
		raw["not_ok"] = notOK
		raw["moving"] = moving
		raw["volatile"] = volatile
	}
	if g.view == nil {
		raw["disagree"] = disagreement
	}
	return raw
}

// rawNodeFacts returns what a node reports about itself.
func rawNodeFacts(m *client.Member) map[string]any {
	state := "fail"
	if m.View.OK {
		state = "ok"
	}
	self := map[string]any{
		"id": m.View.Self.ID, "slots": strings.Join(m.View.Self.Slots, " "), "epoch": m.View.Epoch, "known_nodes": len(m.View.Nodes),
		"cluster_state": state, "offset": m.Offset,
	}
	if m.View.Self.Master != "" {
		self["master"] = m.View.Self.Master
		self["master_link_status"] = m.Info["master_link_status"]
	}
	return self
}
