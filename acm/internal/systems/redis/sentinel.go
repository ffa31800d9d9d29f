package redis

import (
	"cmp"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// shardID names the one shard: every server has all the data.
const shardID = "redis"

// group combines the answers of one collection from servers and their Sentinels.
type group struct {
	// targets by pod, sorted.
	targets []*target
	// watches are the views of the Sentinels that watch a master. best has the highest epoch, and then knows the most other Sentinels.
	watches []*client.Watch
	best    *client.Watch
	// several is true if Sentinels of different groups answer. best is nil then.
	several bool
	// registered are the IDs of all Sentinels that best knows, itself included. podOf finds their pods.
	registered []string
	podOf      map[string]string
	// master is the server that the Sentinels name and that reports the role master; nil when there is none, or it is
	// unknown.
	master *target
	// selfDeclared are the pods whose servers report the role master.
	selfDeclared []any
	offsets      *offsets
}

// buildFacts converts the answers to facts.
func (c *sentinelCollector) buildFacts(targets []*target, now time.Time) *facts.Facts {
	c.offsets.Begin(now)
	g := newGroup(targets, c.known)
	g.offsets = &c.offsets
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Raw: g.rawFacts()}
	for _, t := range g.targets {
		f.Members[t.pod] = g.buildMember(t)
	}
	for _, id := range g.registered {
		if g.podOf[id] == "" {
			f.Members["sentinel-"+id] = podlessSentinel()
		}
	}
	f.Election = c.observeElection(g, decision.Unix(now))
	c.shard = g.buildShard(c.shard)
	if c.shard != nil {
		f.Shards = map[string]*facts.Shard{shardID: c.shard}
	}
	f.WarmingUp = c.offsets.WarmingUp()
	return f
}

// newGroup combines the answers, and finds the best informed Sentinel and the master.
func newGroup(targets []*target, known map[string]string) *group {
	g := &group{targets: targets, selfDeclared: []any{}}
	slices.SortFunc(g.targets, func(a, b *target) int { return cmp.Compare(a.pod, b.pod) })
	sentinels := map[string]*client.Watch{}
	for _, t := range g.targets {
		sentinels[t.pod] = t.sentinel.Value
		w := t.sentinel.Value
		if w != nil && w.Name != "" {
			g.watches = append(g.watches, w)
			if g.best == nil || isBetterInformed(w, g.best) {
				g.best = w
			}
		}
		if t.server.Value != nil && t.server.Value.Master {
			g.selfDeclared = append(g.selfDeclared, t.pod)
		}
	}
	g.podOf = match.ByAnswer(known, sentinels, func(w *client.Watch) string {
		if w == nil {
			return ""
		}
		return w.ID
	})
	g.several = slices.ContainsFunc(g.watches, g.isOfOtherGroup)
	if g.several {
		g.best = nil
	}
	if g.best == nil {
		return g
	}
	g.registered = append([]string{g.best.ID}, g.best.Others...)
	for _, t := range g.targets {
		s := t.server.Value
		if s != nil && s.Master && !s.Loading && g.majorityNames(t) {
			g.master = t
		}
	}
	return g
}

// isBetterInformed reports whether a Sentinel has a higher epoch than the other, or the same epoch and knows more Sentinels.
func isBetterInformed(w, other *client.Watch) bool {
	if w.Epoch != other.Epoch {
		return w.Epoch > other.Epoch
	}
	return len(w.Others) > len(other.Others)
}

// isOfOtherGroup reports whether a Sentinel is of another group than best. Sentinels find each other through the servers that they
// watch (the documentation of Sentinel, "Sentinels and replicas auto discovery"). So two groups name different masters,
// and have no Sentinel in common. One that knows no other may only be new, or reset.
func (g *group) isOfOtherGroup(w *client.Watch) bool {
	shared := func(id string) bool { return id == g.best.ID || slices.Contains(g.best.Others, id) }
	return w.Address != g.best.Address && len(w.Others) > 0 && !shared(w.ID) && !slices.ContainsFunc(w.Others, shared)
}

// majorityNames reports whether a majority of all Sentinels names the pod's server as master. It is false while any Sentinel is replacing
// the master.
func (g *group) majorityNames(t *target) bool {
	votes := 0
	for _, w := range g.watches {
		if w.IsReplacingMaster() {
			return false
		}
		if w.SeesHealthyMaster() && w.Epoch == g.best.Epoch && w.NamesAsMaster(t.server.Value, t.pod) {
			votes++
		}
	}
	return votes > len(g.registered)/2
}

// podlessSentinel returns the row of a Sentinel that the others know and no pod runs. It counts as a voter that is down.
func podlessSentinel() *facts.Member {
	return &facts.Member{
		Role: facts.RoleArbiter, Voter: new(true), Healthy: new(false), CaughtUp: new(false),
		Unknown: map[string]string{"lag": "no pod runs this Sentinel"},
	}
}

// buildMember returns the row of one pod.
func (g *group) buildMember(t *target) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	g.setVoter(m, t)
	m.Healthy = new(true)
	t.server.setHealth(m)
	t.sentinel.setHealth(m)
	switch {
	case t.server.absent:
		m.Role = facts.RoleArbiter
		m.CaughtUp = new(g.sentinelAgrees(t))
		m.Unknown["lag"] = "the pod has no Redis server"
	case t.server.Value != nil:
		g.setRoleAndLag(m, t)
	case t.server.Refused != "":
		m.CaughtUp = new(false)
		m.SetUnknown(t.server.Refused, "lag", "role")
	default:
		m.SetUnknown(t.server.Failure, "role", "caught_up", "lag")
		m.Condition = client.ConditionOfFailure(t.server.Failure)
	}
	return m
}

// setVoter sets whether the pod's Sentinel is one of those that elect a new master.
func (g *group) setVoter(m *facts.Member, t *target) {
	if g.best == nil && !t.sentinel.absent {
		m.Unknown["voter"] = "no Sentinel reports the list of Sentinels"
		if g.several {
			m.Unknown["voter"] = "the Sentinels that answer are of different groups; give each an application of its own"
		}
		return
	}
	m.Voter = new(slices.ContainsFunc(g.registered, func(id string) bool { return g.podOf[id] == t.pod }))
}

// setHealth makes the member unhealthy when this process does not run. Any other failure makes its health unknown.
func (a *process[T]) setHealth(m *facts.Member) {
	switch {
	case a.absent, a.Value != nil:
	case a.Refused != "":
		m.Healthy = new(false)
		delete(m.Unknown, "healthy")
	case m.Healthy != nil && *m.Healthy:
		m.Healthy = nil
		m.Unknown["healthy"] = a.Failure
	}
}

// setRoleAndLag sets the role, lag, load and disk state of a server that answers.
func (g *group) setRoleAndLag(m *facts.Member, t *target) {
	s := t.server.Value
	setLoadAndDisk(m, s)
	// A replica that has started from its log has a random ID until its first sync, and reports -1 here (server.c, genRedisInfoString).
	// If its files would go with its pod, that ID still serves to hold its restart.
	hasNeverSynced := !s.Master && s.Info["master_link_down_since_seconds"] == "-1"
	if !hasNeverSynced || s.Volatile || s.LostDir != "" {
		m.History = historyOf(s.History, s.Info["master_replid2"])
		m.Position = s.Offset
	}
	switch {
	case t == g.master:
		m.Role = facts.RoleLeader
	case !s.Master:
		m.Role = facts.RoleFollower
	default:
		m.Unknown["role"] = "it reports the role master, which no majority of the Sentinels confirms"
		m.Unshared = "takes writes as a master that the Sentinels do not confirm"
	}
	if g.master == nil {
		m.SetUnknown(noMaster, "lag", "caught_up")
		return
	}
	g.offsets.setLag(m, s, g.master.server.Value)
	m.CaughtUp = new(*m.CaughtUp && g.sentinelAgrees(t))
}

// sentinelAgrees reports whether the pod's Sentinel names the master and knows all its replicas. It also returns true for a Sentinel
// that does not answer or watches nothing.
func (g *group) sentinelAgrees(t *target) bool {
	w := t.sentinel.Value
	if w == nil || w.Name == "" {
		return true
	}
	if g.master == nil {
		return false
	}
	namesMaster := w.SeesHealthyMaster() && w.NamesAsMaster(g.master.server.Value, g.master.pod)
	return namesMaster && w.Replicas >= g.countLinkedReplicas()
}

func (g *group) countLinkedReplicas() int {
	n := 0
	for _, t := range g.targets {
		s := t.server.Value
		if s != nil && !s.Master && s.Linked {
			n++
		}
	}
	return n
}

// buildShard returns the only shard. Without a master it keeps its last state, less the pods that are gone. It returns nil if
// there has never been a master.
func (g *group) buildShard(last *facts.Shard) *facts.Shard {
	shard := &facts.Shard{Replicas: []string{}, InSync: []string{}}
	for _, t := range g.targets {
		if t.server.absent {
			continue
		}
		shard.Replicas = append(shard.Replicas, t.pod)
		if g.master == nil {
			if last != nil && slices.Contains(last.InSync, t.pod) {
				shard.InSync = append(shard.InSync, t.pod)
			}
			continue
		}
		if s := t.server.Value; s != nil && g.offsets.isInSync(s, g.master.server.Value) {
			shard.InSync = append(shard.InSync, t.pod)
		}
	}
	switch {
	case g.master != nil:
		shard.Leader = g.master.pod
		shard.MinInSync = g.master.server.Value.MinReplicas + 1
	case last != nil:
		shard.MinInSync = last.MinInSync
	default:
		return nil
	}
	return shard
}

// hasIrreplaceableMaster reports whether the master has replicas, and the Sentinels would promote none of them. The Sentinel that
// leads a failover chooses from its own list, which includes replicas without a pod. It never takes one that is down or
// has replica-priority 0 (sentinel.c, sentinelSelectSlave).
func (g *group) hasIrreplaceableMaster() bool {
	if slices.ContainsFunc(g.watches, func(w *client.Watch) bool { return w.Listed > 0 && len(w.Candidates) == 0 }) {
		return true
	}
	hasReplicaInSync := false
	for _, t := range g.targets {
		s := t.server.Value
		if s == nil || t == g.master || !g.offsets.isInSync(s, g.master.server.Value) {
			continue
		}
		if s.Info["slave_priority"] != "0" {
			return false
		}
		hasReplicaInSync = true
	}
	return hasReplicaInSync
}

// mayPromoteFailingDisk reports whether the Sentinels could promote a replica that has a disk error.
// They choose by priority, offset and run ID, and read nothing about persistence (sentinel.c, sentinelSelectSlave).
func (g *group) mayPromoteFailingDisk() bool {
	return slices.ContainsFunc(g.targets, func(t *target) bool {
		s := t.server.Value
		return s != nil && !s.Master && s.Info["slave_priority"] != "0" && s.DiskError() != ""
	})
}

// rawFacts returns the facts for a bundle's own rules.
func (g *group) rawFacts() map[string]any {
	servers := map[string]any{}
	volatile := []any{}
	for _, t := range g.targets {
		if t.server.Value == nil {
			continue
		}
		if t.server.Value.Master && t.server.Value.Volatile {
			volatile = append(volatile, t.pod)
		}
		fields := map[string]any{}
		for _, field := range []string{"redis_version", "role", "master_link_status", "master_sync_in_progress", "loading", "connected_slaves"} {
			if value, there := t.server.Value.Info[field]; there {
				fields[field] = value
			}
		}
		servers[t.pod] = fields
	}
	raw := map[string]any{"masters": g.selfDeclared, "servers": servers, "volatile": volatile}
	if g.master != nil && (g.hasIrreplaceableMaster() || g.mayPromoteFailingDisk()) {
		raw["irreplaceable"] = []any{g.master.pod}
	}
	if g.best != nil {
		raw["name"] = g.best.Name
	}
	if g.best != nil && g.best.SentinelsNeeded() > len(g.registered)/2+1 {
		raw["quorum"] = float64(g.best.SentinelsNeeded())
	}
	return raw
}

// observeElection returns the election, or nil while no Sentinel reports a master. While two servers report the role master,
// there is no leader.
func (c *sentinelCollector) observeElection(g *group, now float64) *facts.Election {
	if g.best == nil {
		return c.election.Lose()
	}
	leader := ""
	if g.master != nil && len(g.selfDeclared) == 1 {
		leader = g.master.pod
	}
	// A failover is possible only while enough Sentinels answer.
	return c.election.Observe(leader, g.best.Epoch, len(g.watches) >= g.best.SentinelsNeeded(), now)
}
