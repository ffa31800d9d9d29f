package patroni

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// cluster is what all answers together say.
type cluster struct {
	// answers are those of the pods, and the store's for members without a pod.
	answers map[string]ask.Answer[member]
	members map[string]*member
	// leader is its pod; empty when there is none.
	leader string
	// senders has the state of each pod's sender. A replica says "running" with or without one.
	senders map[string]string
	// waited has the sync_state of those that the leader itself sends to.
	waited map[string]string
	// withoutPod are the members that only the store tells of.
	withoutPod map[string]bool
}

func newCluster(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) *cluster {
	answers = ofOneCluster(pods, answers)
	k := &cluster{answers: answers, members: ask.Values(answers), senders: map[string]string{}, waited: map[string]string{}, withoutPod: map[string]bool{}}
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
			if to := cmp.Or(match.Pod(pods, s.Name), s.Name); s.State == streaming || s.State == "catchup" && k.senders[to] == "" {
				if k.senders[to] = s.State; pod == k.leader {
					k.waited[to] = s.SyncState
				}
			}
		}
	}
	if leader := k.members[k.leader]; leader != nil {
		k.addWithoutPod(pods, leader.Registered)
	}
	return k
}

// ofOneCluster copies the answers, without what members say if they are of several clusters. The leader of one would
// pass for a replica of the other.
func ofOneCluster(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) map[string]ask.Answer[member] {
	answers, members := maps.Clone(answers), ask.Values(answers)
	if match.HasSeveralClusters(members, func(m *member) string { return "scope " + m.Patroni.Scope }) || twoLocks(pods, members) {
		match.DropAnswers(answers)
	}
	return answers
}

// twoLocks says whether two members hold a lock each, and neither one's store lists the other. A scope is unique only
// within one namespace of one store (dcs/__init__.py, _base_path), so a standby cluster may have that of its source.
func twoLocks(pods *facts.Table[facts.Pod], members map[string]*member) bool {
	lacks := func(holder *member, pod string) bool {
		return len(holder.Registered) > 0 && !slices.ContainsFunc(holder.Registered, func(r registered) bool { return match.Pod(pods, r.Name) == pod })
	}
	for pod, m := range members {
		for otherPod, other := range members {
			if pod != otherPod && lacks(m, otherPod) && lacks(other, pod) {
				return true
			}
		}
	}
	return false
}

// addWithoutPod adds the members that only the store knows.
func (k *cluster) addWithoutPod(pods *facts.Table[facts.Pod], all []registered) {
	for _, r := range all {
		if match.Pod(pods, r.Name) != "" {
			continue
		}
		m := &member{State: r.state(), Role: "replica", Timeline: r.Timeline, Tags: r.Tags, storedLag: r.lag}
		k.answers[r.Name], k.members[r.Name], k.withoutPod[r.Name] = ask.Answer[member]{Value: m}, m, true
		// Nobody who is asked sends to a member behind another one without a pod.
		if from, _ := r.Tags.ReplicateFrom.(string); from != "" && match.Pod(pods, from) == "" && m.runs() {
			k.senders[r.Name] = streaming
		}
	}
}

func (k *cluster) facts(tracker *election.Tracker, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	for pod, a := range k.answers {
		f.Members[pod] = k.member(pod, a)
	}
	f.Raw = k.raw(f.Members)
	switch leader := k.members[k.leader]; {
	case leader != nil:
		f.Election, f.Shards = tracker.Observe(k.leader, leader.Timeline, false, now), k.shards(leader)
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
	case k.restores(pod):
		m.Role, m.Healthy, m.CaughtUp = facts.RoleObserver, new(true), new(true)
		m.SetUnknown("it has the tag nostream, and is as far as the archive", "lag")
	default:
		m.Role, m.Healthy, m.CaughtUp = facts.RoleFollower, new(true), new(k.follows(pod))
		// Positions on different timelines cannot be compared: a replica that went its own way may be "ahead".
		if end := cmp.Or(leader.Log.Written, leader.Log.Replayed); end != nil && says.Log.Replayed != nil && k.attached(pod) {
			m.Lag = new(max(0, *end-*says.Log.Replayed))
		} else if !k.attached(pod) {
			m.SetUnknown("it does not follow the leader's timeline", "lag")
		} else if m.Lag = says.storedLag; m.Lag == nil {
			m.SetUnknown("it does not tell its position", "lag")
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
	return m != nil && leader != nil && pod != k.leader && m.runs() && !m.writes() && k.attached(pod) && k.senders[pod] == streaming && !m.Log.Paused
}

// restores says whether a replica has the tag nostream. It gets the log from the archive alone, so it is always behind.
func (k *cluster) restores(pod string) bool {
	m := k.members[pod]
	return m != nil && pod != k.leader && on(m.Tags.NoStream) && m.runs() && !m.writes()
}

// synchronous says whether the leader's commits wait for a standby (PostgreSQL's manual, pg_stat_replication).
func (k *cluster) synchronous(pod string) bool {
	return k.waited[pod] == "sync" || k.waited[pod] == "quorum"
}

// shards has data, and commits where only some of its copies can acknowledge a commit.
func (k *cluster) shards(leader *member) map[string]*facts.Shard {
	standbys := k.standbysNeeded(leader)
	of := func(excluded func(pod string) bool) *facts.Shard {
		shard := &facts.Shard{Leader: k.leader, Replicas: slices.DeleteFunc(slices.Sorted(maps.Keys(k.answers)), excluded), MinInSync: 1 + standbys}
		shard.InSync = slices.DeleteFunc(slices.Clone(shard.Replicas), func(pod string) bool { return pod != k.leader && !k.follows(pod) })
		return shard
	}
	data, commits := of(k.restores), of(func(pod string) bool { return k.restores(pod) || k.neverSynchronous(leader, pod) })
	if standbys == 0 || len(commits.Replicas) == len(data.Replicas) {
		return map[string]*facts.Shard{"data": data}
	}
	return map[string]*facts.Shard{"data": data, "commits": commits}
}

// standbysNeeded is how many standbys must run, or commits hang. Patroni does without them unless its mode is strict.
// PostgreSQL does not. Its rows do not tell the number of a quorum, so all are needed unless the settings do.
func (k *cluster) standbysNeeded(leader *member) int {
	switch s := leader.Settings; {
	case !leader.writes(), leader.synchronousMode() && !on(s.Strict):
		return 0
	case leader.synchronousMode():
		standbys, _ := s.Standbys.Int64() //nolint:errcheck // absent is 1
		return int(max(1, standbys))
	}
	states := map[string]int{}
	for _, state := range k.waited {
		states[state]++
	}
	return max(states["sync"], cmp.Or(leader.Settings.named(), states["quorum"]))
}

// neverSynchronous says whether a replica could not take the place of a synchronous standby. One that streams from
// another replica cannot.
func (k *cluster) neverSynchronous(leader *member, pod string) bool {
	m := k.members[pod]
	switch {
	case m == nil || pod == k.leader:
		return false
	case k.follows(pod) && k.waited[pod] == "":
		return true
	case leader.synchronousMode():
		return never(m.Tags.NoSync, m.Tags.SyncPriority)
	}
	return k.waited[pod] == "async"
}

// pods are those whose member fits, sorted, as raw facts have lists.
func (k *cluster) pods(fits func(*member) bool) []any {
	return k.named(func(pod string) bool { return fits(k.members[pod]) })
}

func (k *cluster) named(fits func(pod string) bool) []any {
	return ask.List(slices.DeleteFunc(slices.Sorted(maps.Keys(k.members)), func(pod string) bool { return !fits(pod) }))
}

// raw is what the members said, for a bundle's own rules.
func (k *cluster) raw(rows map[string]*facts.Member) map[string]any {
	members := map[string]any{}
	for pod, m := range k.members {
		said := map[string]any{"state": m.State, "role": m.Role, "timeline": float64(m.Timeline)}
		if lag := rows[pod].Lag; lag != nil {
			said["lag"] = *lag
			// Patroni does not tell of recovery_min_apply_delay. A delayed replica is one that must never lead.
			if !m.mayLead() && !k.synchronous(pod) && m.Log.Received != nil && m.Log.Replayed != nil {
				said["held_back"] = max(0, *m.Log.Received-*m.Log.Replayed)
			}
		}
		members[pod] = said
	}
	raw := map[string]any{"members": members}
	if len(members) > 0 {
		raw["primaries"], raw["paused"] = k.pods((*member).writes), len(k.pods(func(m *member) bool { return m.Paused })) > 0
		raw["failsafe"] = len(k.pods(func(m *member) bool { return m.Failsafe })) > 0
	}
	leader := k.members[k.leader]
	if leader == nil {
		return raw
	}
	synchronous := leader.synchronousMode()
	raw["synchronous_mode"], raw["synchronous"] = synchronous, k.named(k.synchronous)
	raw["detached"] = k.named(func(pod string) bool {
		return pod != k.leader && k.members[pod].runs() && !k.members[pod].writes() && !k.attached(pod) && !k.restores(pod) && !k.withoutPod[pod]
	})
	raw["candidates"] = k.named(func(pod string) bool {
		return k.follows(pod) && k.members[pod].mayLead() && (!synchronous || k.synchronous(pod))
	})
	return raw
}
