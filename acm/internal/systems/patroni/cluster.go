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

// cluster combines the answers of one collection.
type cluster struct {
	// answers are those of the pods, and the store's for members without a pod.
	answers map[string]ask.Answer[member]
	members map[string]*member
	// leader is the leader's pod; empty when there is none.
	leader string
	// senders has, by pod, the state of the WAL sender that sends to it. A replica reports "running" with or without one.
	senders map[string]string
	// syncStates has the sync_state of the replicas that the leader itself sends to.
	syncStates map[string]string
	// withoutPod has the members that only Patroni's store lists.
	withoutPod map[string]bool
	// keepsUp is true for a replica that is far behind in bytes, and not in time.
	keepsUp map[string]bool
}

// newCluster combines the answers. The leader is the running holder of the lock with the highest timeline.
func newCluster(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) *cluster {
	answers = dropIfSeveralClusters(pods, answers)
	k := &cluster{answers: answers, members: ask.Values(answers), senders: map[string]string{}, syncStates: map[string]string{}, withoutPod: map[string]bool{}}
	for _, pod := range slices.Sorted(maps.Keys(k.members)) {
		m := k.members[pod]
		holdsLock := m.Settings != nil
		isStandbyLeader := m.isRunning() && m.Role == "standby_leader"
		leads := holdsLock && (m.acceptsWrites() || isStandbyLeader)
		if leads && (k.leader == "" || m.Timeline > k.members[k.leader].Timeline) {
			k.leader = pod
		}
	}
	for pod, m := range k.members {
		for _, s := range m.Senders {
			to := cmp.Or(match.Pod(pods, s.Name), s.Name)
			// A base backup has a sender of the same name, so a streaming sender takes precedence.
			isOnlyCatchup := s.State == "catchup" && k.senders[to] == ""
			if s.State != streaming && !isOnlyCatchup {
				continue
			}
			k.senders[to] = s.State
			if pod == k.leader {
				k.syncStates[to] = s.SyncState
			}
		}
	}
	if leader := k.members[k.leader]; leader != nil {
		k.addWithoutPod(pods, leader.Registered)
	}
	return k
}

// dropIfSeveralClusters returns a copy of the answers. If they come from several clusters, all become failures, because the leader of one
// would be taken for a replica of the other.
func dropIfSeveralClusters(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) map[string]ask.Answer[member] {
	members := ask.Values(answers)
	answers = maps.Clone(answers)
	scopeOf := func(m *member) string { return "scope " + m.Patroni.Scope } // an empty scope counts too
	if match.HasSeveralClusters(members, scopeOf) || hasTwoLeaderLocks(pods, members) {
		match.DropAnswers(answers)
	}
	return answers
}

// hasTwoLeaderLocks reports whether two members hold a lock each, and neither one's store lists the other. A scope is unique only
// within one namespace of one store (dcs/__init__.py, _base_path), so a standby cluster may have that of its source.
func hasTwoLeaderLocks(pods *facts.Table[facts.Pod], members map[string]*member) bool {
	// Only the holder of a lock has Registered, so storeOmits is false for any other member.
	storeOmits := func(holder *member, pod string) bool {
		return len(holder.Registered) > 0 && !slices.ContainsFunc(holder.Registered, func(r storedMember) bool { return match.Pod(pods, r.Name) == pod })
	}
	for pod, m := range members {
		for otherPod, other := range members {
			if pod != otherPod && storeOmits(m, otherPod) && storeOmits(other, pod) {
				return true
			}
		}
	}
	return false
}

// addWithoutPod adds the members that only the store knows.
func (k *cluster) addWithoutPod(pods *facts.Table[facts.Pod], all []storedMember) {
	for _, r := range all {
		if match.Pod(pods, r.Name) != "" {
			continue
		}
		m := &member{State: r.memberState(), Role: "replica", Timeline: r.Timeline, Tags: r.Tags, Site: r.Site, storedLag: r.lag}
		k.answers[r.Name] = ask.Answer[member]{Value: m}
		k.members[r.Name] = m
		k.withoutPod[r.Name] = true
		// If its source has no pod either, no answer lists its sender. It counts as streaming while it runs.
		from, _ := r.Tags.ReplicateFrom.(string)
		if from != "" && match.Pod(pods, from) == "" && m.isRunning() {
			k.senders[r.Name] = streaming
		}
	}
}

// buildFacts converts the answers to facts.
func (k *cluster) buildFacts(tracker *election.Tracker, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	for pod, a := range k.answers {
		f.Members[pod] = k.buildMember(pod, a)
	}
	f.Raw = k.rawFacts(f.Members)
	leader := k.members[k.leader]
	switch {
	case leader != nil:
		f.Election = tracker.Observe(k.leader, leader.Timeline, false, now)
		f.Shards = k.buildShards(leader)
	case len(k.members) > 0:
		anyRunning := len(k.podsWhoseMember((*member).isRunning)) > 0
		isSilent := func(pod string) bool { return k.answers[pod].Failure != "" }
		f.Election = tracker.ObserveNone(isSilent, anyRunning, now)
	default:
		f.Election = tracker.Lose()
	}
	return f
}

// buildMember returns the member of one pod, or of a member that only the store lists.
func (k *cluster) buildMember(pod string, a ask.Answer[member]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	reported := a.Value
	leader := k.members[k.leader]
	switch {
	case reported == nil:
		a.FillUnanswered(m, "role", "lag")
	case reported.isDown():
		m.Healthy = new(false)
		m.CaughtUp = new(false)
		m.SetUnknown("Patroni says: "+reported.State, "role", "lag")
	case !reported.isRunning():
		m.CaughtUp = new(false)
		m.SetUnknown("Patroni says: "+reported.State, "healthy", "role", "lag")
	case pod == k.leader:
		m.Role = facts.RoleLeader
		m.Term = reported.Timeline // each promotion begins a timeline (PostgreSQL's manual, "Timelines")
		m.Healthy = new(true)
		m.CaughtUp = new(true)
		m.Lag = new(0.0)
	case leader == nil:
		m.Healthy = new(true)
		m.SetUnknown("there is no leader", "role", "caught_up", "lag")
	case k.restoresFromArchive(pod):
		m.Role = facts.RoleObserver
		m.Healthy = new(true)
		m.CaughtUp = new(true)
		m.SetUnknown("it has the tag nostream, and gets WAL only from the archive", "lag")
	default:
		m.Role = facts.RoleFollower
		m.Healthy = new(true)
		m.CaughtUp = new(k.followsLeader(pod))
		m.KeepsUp = k.keepsUp[pod]
		k.setLag(m, pod, reported, leader)
	}
	if reported != nil && reported.System != "" {
		m.History = []string{reported.System}
		m.Position = int64(*cmp.Or(reported.Log.Written, reported.Log.Replayed, new(0.0)))
	}
	if reported != nil && reported.acceptsWrites() && pod != k.leader {
		m.Unshared = "takes writes without the leader lock"
	}
	return m
}

// setLag sets a replica's lag from its own and the leader's position, or else from the store.
func (k *cluster) setLag(m *facts.Member, pod string, replica, leader *member) {
	end := cmp.Or(leader.Log.Written, leader.Log.Replayed)
	switch {
	case !k.isOnLeadersTimeline(pod):
		// Positions on different timelines cannot be compared: a replica that has diverged may be "ahead".
		m.SetUnknown("it does not follow the leader's timeline", "lag")
	case end != nil && replica.Log.Replayed != nil:
		m.Lag = new(max(0, *end-*replica.Log.Replayed))
	case replica.storedLag != nil:
		m.Lag = replica.storedLag
	default:
		m.SetUnknown("it does not report its WAL position", "lag")
	}
}

// isOnLeadersTimeline reports whether a replica has a sender and the leader's timeline. The timeline that it reports is not enough:
// Patroni stops asking PostgreSQL once the timeline has been the leader's (replica_cached_timeline).
func (k *cluster) isOnLeadersTimeline(pod string) bool {
	return k.senders[pod] != "" && k.members[pod].Timeline == k.members[k.leader].Timeline
}

// isDetached reports whether a pod's running replica should stream from the leader's timeline, and does not.
func (k *cluster) isDetached(pod string) bool {
	isReplicaPod := k.leader != "" && pod != k.leader && k.members[pod].isRunningReplica() && !k.withoutPod[pod]
	return isReplicaPod && !k.isOnLeadersTimeline(pod) && !k.restoresFromArchive(pod)
}

// followsLeader reports whether a replica receives and replays what the leader writes.
func (k *cluster) followsLeader(pod string) bool {
	m := k.members[pod]
	if m == nil || k.members[k.leader] == nil || pod == k.leader {
		return false
	}
	streams := k.isOnLeadersTimeline(pod) && k.senders[pod] == streaming
	return m.isRunningReplica() && streams && !m.Log.Paused
}

// isRunningReplica reports whether PostgreSQL runs and accepts no writes.
func (m *member) isRunningReplica() bool {
	return m.isRunning() && !m.acceptsWrites()
}

// restoresFromArchive reports whether a replica has the tag nostream. It gets the log from the archive alone, so it is always behind.
func (k *cluster) restoresFromArchive(pod string) bool {
	m := k.members[pod]
	return m != nil && pod != k.leader && isOn(m.Tags.NoStream) && m.isRunningReplica()
}

// isSynchronous reports whether the leader's commits wait for this standby (PostgreSQL's manual, pg_stat_replication).
func (k *cluster) isSynchronous(pod string) bool {
	return k.syncStates[pod] == "sync" || k.syncStates[pod] == "quorum"
}

// buildShards returns the shard "data". It adds the shard "commits" if only some of the copies can acknowledge a commit.
func (k *cluster) buildShards(leader *member) map[string]*facts.Shard {
	standbys := k.standbysNeeded(leader)
	shardWithout := func(excluded func(pod string) bool) *facts.Shard {
		shard := &facts.Shard{Leader: k.leader, Replicas: slices.DeleteFunc(slices.Sorted(maps.Keys(k.answers)), excluded), MinInSync: 1 + standbys}
		shard.InSync = slices.DeleteFunc(slices.Clone(shard.Replicas), func(pod string) bool { return pod != k.leader && !k.followsLeader(pod) })
		return shard
	}
	data := shardWithout(k.restoresFromArchive)
	commits := shardWithout(func(pod string) bool { return k.restoresFromArchive(pod) || k.neverSynchronous(leader, pod) })
	if standbys == 0 || len(commits.Replicas) == len(data.Replicas) {
		return map[string]*facts.Shard{"data": data}
	}
	return map[string]*facts.Shard{"data": data, "commits": commits}
}

// standbysNeeded returns how many standbys must run, or commits hang. Patroni's synchronous mode does without them unless it is strict.
// PostgreSQL's own does not. pg_stat_replication does not show the size of a quorum, so all are needed unless the settings name a number.
func (k *cluster) standbysNeeded(leader *member) int {
	s := leader.Settings
	switch {
	case !leader.acceptsWrites(), leader.synchronousMode() && !isOn(s.Strict):
		return 0
	case leader.synchronousMode():
		standbys, _ := s.Standbys.Int64() //nolint:errcheck // absent is 1
		return int(max(1, standbys))
	}
	countByState := map[string]int{}
	for _, state := range k.syncStates {
		countByState[state]++
	}
	return max(countByState["sync"], cmp.Or(leader.Settings.standbysInNames(), countByState["quorum"]))
}

// neverSynchronous reports whether a replica could not take the place of a synchronous standby. One that streams from
// another replica cannot.
func (k *cluster) neverSynchronous(leader *member, pod string) bool {
	m := k.members[pod]
	switch {
	case m == nil || pod == k.leader:
		return false
	case k.followsLeader(pod) && k.syncStates[pod] == "":
		return true
	case leader.synchronousMode():
		return isRuledOut(m.Tags.NoSync, m.Tags.SyncPriority) || !leader.acceptsSite(m.Site)
	}
	return k.syncStates[pod] == "async"
}

// podsWhoseMember returns the pods whose member meets the condition, as a sorted list for the raw facts.
func (k *cluster) podsWhoseMember(fits func(*member) bool) []any {
	return k.podsWhere(func(pod string) bool { return fits(k.members[pod]) })
}

// podsWhere returns the answering pods that meet the condition, as a sorted list for the raw facts.
func (k *cluster) podsWhere(fits func(pod string) bool) []any {
	return ask.List(slices.DeleteFunc(slices.Sorted(maps.Keys(k.members)), func(pod string) bool { return !fits(pod) }))
}

// rawFacts returns the members' states and the cluster's modes, for a bundle's own rules.
func (k *cluster) rawFacts(rows map[string]*facts.Member) map[string]any {
	members := map[string]any{}
	for pod, m := range k.members {
		entry := map[string]any{"state": m.State, "role": m.Role, "timeline": float64(m.Timeline)}
		if lag := rows[pod].Lag; lag != nil {
			entry["lag"] = *lag
			if k.mayBeDelayed(pod) && m.Log.Received != nil && m.Log.Replayed != nil {
				entry["held_back"] = max(0, *m.Log.Received-*m.Log.Replayed)
			}
		}
		if k.keepsUp[pod] {
			entry["keeps_up"] = true
		}
		members[pod] = entry
	}
	raw := map[string]any{"members": members}
	if len(members) > 0 {
		raw["primaries"] = k.podsWhoseMember((*member).acceptsWrites)
		raw["paused"] = len(k.podsWhoseMember(func(m *member) bool { return m.Paused })) > 0
		raw["failsafe"] = len(k.podsWhoseMember(func(m *member) bool { return m.Failsafe })) > 0
	}
	leader := k.members[k.leader]
	if leader == nil {
		return raw
	}
	synchronous := leader.synchronousMode()
	raw["synchronous_mode"] = synchronous
	raw["synchronous"] = k.podsWhere(k.isSynchronous)
	raw["detached"] = k.podsWhere(k.isDetached)
	raw["candidates"] = k.podsWhere(func(pod string) bool {
		return k.followsLeader(pod) && k.members[pod].mayLead() && (!synchronous || k.isSynchronous(pod))
	})
	return raw
}
