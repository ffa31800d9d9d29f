package patroni

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/collect/ask"
	"assent.dev/assent/acm/internal/collect/election"
	"assent.dev/assent/acm/internal/collect/match"
	"assent.dev/assent/acm/internal/facts"
)

// cluster is what all answers together say.
type cluster struct {
	answers map[string]ask.Answer[member]
	members map[string]*member
	// leader is its pod; empty when there is none.
	leader string
	// senders has the state of each pod's sender. A replica says "running" with or without one.
	senders map[string]string
	// synchronous are the pods that the leader's commits wait for.
	synchronous map[string]bool
}

func newCluster(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) *cluster {
	k := &cluster{answers: answers, members: ask.Values(answers), senders: map[string]string{}, synchronous: map[string]bool{}}
	for _, pod := range slices.Sorted(maps.Keys(k.members)) {
		m := k.members[pod]
		leads := m.Settings != nil && (m.writes() || m.runs() && m.Role == "standby_leader")
		if leads && (k.leader == "" || m.Timeline > k.members[k.leader].Timeline) {
			k.leader = pod
		}
	}
	for pod, m := range k.members {
		for _, s := range m.Senders {
			// A base backup has a sender of the same name.
			if to := match.Pod(pods, s.Name); s.State == "streaming" || s.State == "catchup" && k.senders[to] == "" {
				k.senders[to] = s.State
				k.synchronous[to] = k.synchronous[to] || pod == k.leader && (s.SyncState == "sync" || s.SyncState == "quorum")
			}
		}
	}
	return k
}

func (k *cluster) facts(tracker *election.Tracker, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	for pod, a := range k.answers {
		f.Members[pod] = k.member(pod, a)
	}
	f.Raw = k.raw(f.Members)
	switch leader := k.members[k.leader]; {
	case leader != nil:
		f.Election, f.Shards = tracker.Observe(k.leader, leader.Timeline, false, now), map[string]*facts.Shard{"data": k.shard(leader.Settings)}
	case len(k.members) > 0:
		f.Election = tracker.Observe("", 0, len(k.pods((*member).runs)) > 0, now)
	default:
		f.Election = tracker.Lose()
	}
	return f
}

func (k *cluster) member(pod string, a ask.Answer[member]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	says, leader := a.Value, k.members[k.leader]
	switch {
	case says == nil:
		a.Unanswered(m, "role", "lag")
	case says.down():
		m.Healthy, m.CaughtUp = new(false), new(false)
		m.SetUnknown("Patroni says: "+says.State, "role", "lag")
	case !says.runs():
		m.CaughtUp = new(false)
		m.SetUnknown("Patroni says: "+says.State, "healthy", "role", "lag")
	case pod == k.leader:
		m.Role, m.Healthy, m.CaughtUp, m.Lag = facts.RoleLeader, new(true), new(true), new(0.0)
	case leader == nil:
		m.Healthy = new(true)
		m.SetUnknown("there is no leader", "role", "caught_up", "lag")
	default:
		m.Role, m.Healthy, m.CaughtUp = facts.RoleFollower, new(true), new(k.follows(pod))
		// Positions on different timelines cannot be compared: a replica that went its own way may be "ahead".
		if end := cmp.Or(leader.Log.Written, leader.Log.Replayed); end != nil && says.Log.Replayed != nil && k.attached(pod) {
			m.Lag = new(max(0, *end-*says.Log.Replayed))
		} else {
			m.SetUnknown("it does not follow the leader's timeline", "lag")
		}
	}
	return m
}

// attached says whether a replica is sent the leader's timeline. Its own word is not enough: Patroni stops asking
// PostgreSQL once the timeline has been the leader's (replica_cached_timeline).
func (k *cluster) attached(pod string) bool {
	return k.senders[pod] != "" && k.members[pod].Timeline == k.members[k.leader].Timeline
}

// follows says whether a replica gets and replays what the leader writes.
func (k *cluster) follows(pod string) bool {
	m, leader := k.members[pod], k.members[k.leader]
	return m != nil && leader != nil && pod != k.leader && m.runs() && !m.writes() && k.attached(pod) && k.senders[pod] == "streaming" && !m.Log.Paused
}

func (k *cluster) shard(s *settings) *facts.Shard {
	shard := &facts.Shard{Leader: k.leader, Replicas: slices.Sorted(maps.Keys(k.answers)), MinInSync: 1}
	shard.InSync = slices.DeleteFunc(slices.Clone(shard.Replicas), func(pod string) bool { return pod != k.leader && !k.follows(pod) })
	if on(s.Synchronous) && on(s.Strict) {
		standbys, _ := s.Standbys.Int64() //nolint:errcheck // absent is 1
		shard.MinInSync += int(max(1, standbys))
	}
	return shard
}

// pods are those whose member fits, sorted, as raw facts have lists.
func (k *cluster) pods(fits func(*member) bool) []any {
	return k.named(func(pod string) bool { return fits(k.members[pod]) })
}

func (k *cluster) named(fits func(pod string) bool) []any {
	pods := []any{}
	for _, pod := range slices.Sorted(maps.Keys(k.members)) {
		if fits(pod) {
			pods = append(pods, pod)
		}
	}
	return pods
}

// raw is what the members said, for a bundle's own rules.
func (k *cluster) raw(rows map[string]*facts.Member) map[string]any {
	members := map[string]any{}
	for pod, m := range k.members {
		said := map[string]any{"state": m.State, "role": m.Role, "timeline": float64(m.Timeline)}
		if lag := rows[pod].Lag; lag != nil {
			said["lag"] = *lag
		}
		members[pod] = said
	}
	raw := map[string]any{"members": members}
	if len(members) > 0 {
		raw["primaries"], raw["paused"] = k.pods((*member).writes), len(k.pods(func(m *member) bool { return m.Paused })) > 0
	}
	leader := k.members[k.leader]
	if leader == nil {
		return raw
	}
	synchronous := on(leader.Settings.Synchronous)
	raw["synchronous_mode"], raw["synchronous"] = synchronous, k.named(func(pod string) bool { return k.synchronous[pod] })
	raw["detached"] = k.named(func(pod string) bool {
		return pod != k.leader && k.members[pod].runs() && !k.members[pod].writes() && !k.attached(pod)
	})
	raw["candidates"] = k.named(func(pod string) bool {
		return k.follows(pod) && !on(k.members[pod].Tags.NoFailover) && (!synchronous || k.synchronous[pod])
	})
	return raw
}
