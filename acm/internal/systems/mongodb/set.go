package mongodb

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

// replicaSet combines the answers of one replica set.
type replicaSet struct {
	answers map[string]ask.Answer[member]
	// best is the primary, or else the member with the newest configuration; nil when no member answers.
	best *member
	// primary is the primary's pod; empty when there is none.
	primary string
	// configured has the members of best's configuration, by pod. One without a pod is listed by its host.
	configured map[string]client.Configured
}

// matchConfiguredMembers fills s.configured by finding the pod of each member. podOf has the pods by the host that each reports as its own.
// A pod for which foreign returns true is in another set, even if this set lists it.
func (s *replicaSet) matchConfiguredMembers(pods *facts.Table[facts.Pod], podOf map[string]string, foreign func(pod string) bool) {
	byHost := map[string]client.Configured{}
	for _, m := range s.best.Config.Members {
		byHost[m.Host] = m
	}
	podOf = maps.Clone(podOf)
	maps.DeleteFunc(podOf, func(host, _ string) bool { return !s.best.Config.Lists(host) })
	match.ByAddress(podOf, pods, byHost, func(host string) []string { return []string{match.Replacement(pods, host)} })
	maps.DeleteFunc(podOf, func(_, pod string) bool { return foreign(pod) })
	for host, m := range byHost {
		s.configured[cmp.Or(podOf[host], host)] = m
	}
}

// findPrimary sets s.best and s.primary. A primary counts only while it reaches a majority of the voters: one that was cut off
// reports PRIMARY for ten more seconds (electionTimeoutMillis).
func (s *replicaSet) findPrimary() {
	members := ask.Values(s.answers)
	pods := slices.Sorted(maps.Keys(members))
	for _, pod := range pods {
		m := members[pod]
		if m.Config == nil {
			continue
		}
		if s.best == nil || m.isNewerThan(s.best) {
			s.best = m
		}
	}
	for _, pod := range pods {
		m := members[pod]
		if m.State != client.Primary || m.Term != s.best.Term {
			continue
		}
		voters, up := m.Config.Voters(m.Status)
		if up > voters/2 {
			s.best = m
			s.primary = pod
		}
	}
}

// isNewerThan reports whether the member has a higher term than the other, or the same term and a newer configuration.
func (m *member) isNewerThan(other *member) bool {
	if m.Term != other.Term {
		return m.Term > other.Term
	}
	return m.Config.Version > other.Config.Version
}

// buildMembers returns a member for each pod of the set, and for each configured host without a pod.
func (s *replicaSet) buildMembers() map[string]*facts.Member {
	members := map[string]*facts.Member{}
	for pod, a := range s.answers {
		members[pod] = s.buildMember(pod, a)
	}
	for name, c := range s.configured {
		if members[name] == nil {
			members[name] = s.memberByPrimaryView(c)
		}
	}
	return members
}

// observeElection returns the set's election, or nil while no voter answers.
func (s *replicaSet) observeElection(tracker *election.Tracker, now float64) *facts.Election {
	if s.primary != "" {
		return tracker.Observe(s.primary, s.best.Term, false, now)
	}
	voters, answering := 0, 0
	for name, c := range s.configured {
		voters += c.Votes
		if s.answers[name].Value != nil {
			answering += c.Votes
		}
	}
	return tracker.ByMajority("", 0, answering, voters, now)
}

// buildMember returns the member of one pod.
func (s *replicaSet) buildMember(pod string, a ask.Answer[member]) *facts.Member {
	c, listed := s.configured[pod]
	if listed && c.Arbiter && a.Failure != "" && s.primary != "" {
		return s.memberByPrimaryView(c) // an arbiter has no users, so nobody can log in there
	}
	m := &facts.Member{Unknown: map[string]string{}}
	if s.best == nil {
		m.SetUnknown("no member of a replica set answers", "voter")
	} else {
		m.Voter = new(c.Votes > 0)
	}
	if a.Value != nil && a.Value.Config != nil { // replSetInitiate generates the replicaSetId
		m.History = []string{a.Value.Config.Set}
	}
	switch {
	case a.Value == nil:
		a.FillUnanswered(m, "role", "lag")
	case !listed:
		m.Role = facts.RoleObserver
		m.Healthy = new(true)
		m.CaughtUp = new(false)
		m.SetUnknown("the server is no member of the replica set", "lag")
	case s.primary == "":
		m.Healthy = new(true)
		m.SetUnknown("there is no primary", "role", "caught_up", "lag")
	default:
		s.setStateFromPrimary(m, c, a.Value.State)
	}
	return m
}

// memberByPrimaryView returns a member that cannot be asked itself, from the primary's view alone.
func (s *replicaSet) memberByPrimaryView(c client.Configured) *facts.Member {
	m := &facts.Member{Voter: new(c.Votes > 0), Unknown: map[string]string{}}
	if s.primary == "" {
		m.SetUnknown("it has no pod, and there is no primary", "role", "healthy", "caught_up", "lag")
	} else {
		s.setStateFromPrimary(m, c, s.best.MemberAt(c.Host).State)
	}
	return m
}

// setStateFromPrimary sets a member's role, health and lag from the primary's view. state is the one that the member itself reports.
func (s *replicaSet) setStateFromPrimary(m *facts.Member, c client.Configured, state string) {
	seen := s.best.MemberAt(c.Host)
	m.Role = facts.RoleFollower
	m.Healthy = new(seen.Health == 1)
	isSteady := state == client.Primary || state == client.Secondary || state == client.Arbiter
	m.CaughtUp = new(*m.Healthy && seen.State == state && isSteady)
	switch {
	case seen.Self:
		m.Role = facts.RoleLeader
		m.Term = s.best.Term
	case c.Arbiter:
		m.Role = facts.RoleArbiter
	case state == client.InitialSync || state == client.New:
		m.Role = facts.RoleLearner
	}
	if !*m.CaughtUp || c.Arbiter {
		m.SetUnknown("the primary sees it as "+seen.State, "lag") // its time is 1970 then
		return
	}
	m.Lag = new(max(0, s.best.Own().Applied.Sub(seen.Applied).Seconds()-float64(c.Delay)))
}

// buildShard returns a shard of the members that count for w: majority. A delayed member acknowledges too late to count at all.
func (s *replicaSet) buildShard(members map[string]*facts.Member) *facts.Shard {
	shard := &facts.Shard{Leader: s.primary, MinInSync: s.best.WriteMajority}
	for _, name := range slices.Sorted(maps.Keys(s.configured)) {
		c := s.configured[name]
		if c.Votes <= 0 || c.Arbiter || c.Delay != 0 {
			continue
		}
		shard.Replicas = append(shard.Replicas, name)
		if caughtUp := members[name].CaughtUp; caughtUp != nil && *caughtUp {
			shard.InSync = append(shard.InSync, name)
		}
	}
	return shard
}

// rawFacts returns the voters, and the secondaries that could be elected. One with priority 0 never is, and hidden or delayed
// members must have that priority (MongoDB's manual, "Priority 0 Replica Set Members").
func (s *replicaSet) rawFacts(members map[string]*facts.Member) map[string]any {
	voters, candidates := []any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(s.configured)) {
		c := s.configured[name]
		m := members[name]
		if c.Votes > 0 {
			voters = append(voters, name)
		}
		if c.Priority > 0 && m.Role == facts.RoleFollower && *m.CaughtUp {
			candidates = append(candidates, name)
		}
	}
	return map[string]any{"voters": voters, "candidates": candidates}
}
