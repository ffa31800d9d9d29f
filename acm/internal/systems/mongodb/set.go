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

// set is what the answers of one replica set together say.
type set struct {
	answers map[string]ask.Answer[member]
	// best is the primary, or else the member with the newest configuration; nil when no member answers.
	best *member
	// primary is its pod; empty when there is none.
	primary string
	// configured are best's members, by pod. One without a pod is called by its host.
	configured map[string]client.Configured
}

// configure finds the pods of best's members. PodOf has the pods by the host that they call their own. A foreign pod is
// in another set, whatever this one lists.
func (s *set) configure(pods *facts.Table[facts.Pod], podOf map[string]string, foreign func(pod string) bool) {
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

// elect finds the primary. One that was cut off calls itself PRIMARY for ten more seconds (electionTimeoutMillis).
func (s *set) elect() {
	members := ask.Values(s.answers)
	pods := slices.Sorted(maps.Keys(members))
	for _, pod := range pods {
		m := members[pod]
		if m.Config != nil && (s.best == nil || cmp.Or(cmp.Compare(m.Term, s.best.Term), cmp.Compare(m.Config.Version, s.best.Config.Version)) > 0) {
			s.best = m
		}
	}
	for _, pod := range pods {
		if m := members[pod]; m.State == client.Primary && m.Term == s.best.Term {
			if voters, up := m.Config.Voters(m.Status); up > voters/2 {
				s.best, s.primary = m, pod
			}
		}
	}
}

func (s *set) members() map[string]*facts.Member {
	members := map[string]*facts.Member{}
	for pod, a := range s.answers {
		members[pod] = s.member(pod, a)
	}
	for name, c := range s.configured {
		if members[name] == nil {
			members[name] = s.withoutPod(c)
		}
	}
	return members
}

func (s *set) election(tracker *election.Tracker, now float64) *facts.Election {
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

func (s *set) member(pod string, a ask.Answer[member]) *facts.Member {
	c, listed := s.configured[pod]
	if listed && c.Arbiter && a.Failure != "" && s.primary != "" {
		return s.withoutPod(c) // an arbiter has no users, so nobody can log in there
	}
	m := &facts.Member{Unknown: map[string]string{}}
	if s.best == nil {
		m.SetUnknown("no member of a replica set answers", "voter")
	} else {
		m.Voter = new(c.Votes > 0)
	}
	switch {
	case a.Value == nil:
		a.Unanswered(m, "role", "lag")
	case !listed:
		m.Role, m.Healthy, m.CaughtUp = facts.RoleObserver, new(true), new(false)
		m.SetUnknown("the server is no member of the replica set", "lag")
	case s.primary == "":
		m.Healthy = new(true)
		m.SetUnknown("there is no primary", "role", "caught_up", "lag")
	default:
		s.describe(m, c, a.Value.State)
	}
	return m
}

// withoutPod tells of a member by the primary's word alone.
func (s *set) withoutPod(c client.Configured) *facts.Member {
	m := &facts.Member{Voter: new(c.Votes > 0), Unknown: map[string]string{}}
	if s.primary == "" {
		m.SetUnknown("it has no pod, and there is no primary", "role", "healthy", "caught_up", "lag")
	} else {
		s.describe(m, c, s.best.Sees(c.Host).State)
	}
	return m
}

// describe tells of a member that calls its own state so, while there is a primary.
func (s *set) describe(m *facts.Member, c client.Configured, state string) {
	seen := s.best.Sees(c.Host)
	m.Role, m.Healthy = facts.RoleFollower, new(seen.Health == 1)
	m.CaughtUp = new(*m.Healthy && seen.State == state && (state == client.Primary || state == client.Secondary || state == client.Arbiter))
	switch {
	case seen.Self:
		m.Role = facts.RoleLeader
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

// shard has those that count for w: majority. A delayed member acknowledges too late to count at all.
func (s *set) shard(members map[string]*facts.Member) *facts.Shard {
	shard := &facts.Shard{Leader: s.primary, MinInSync: s.best.WriteMajority}
	for _, name := range slices.Sorted(maps.Keys(s.configured)) {
		if c := s.configured[name]; c.Votes > 0 && !c.Arbiter && c.Delay == 0 {
			shard.Replicas = append(shard.Replicas, name)
			if caughtUp := members[name].CaughtUp; caughtUp != nil && *caughtUp {
				shard.InSync = append(shard.InSync, name)
			}
		}
	}
	return shard
}

// raw names the voters, and the secondaries that could be elected. One with priority 0 never is, and hidden or delayed
// members must have that priority (MongoDB's manual, "Priority 0 Replica Set Members").
func (s *set) raw(members map[string]*facts.Member) map[string]any {
	voters, candidates := []any{}, []any{}
	for _, name := range slices.Sorted(maps.Keys(s.configured)) {
		c, m := s.configured[name], members[name]
		if c.Votes > 0 {
			voters = append(voters, name)
		}
		if c.Priority > 0 && m.Role == facts.RoleFollower && *m.CaughtUp {
			candidates = append(candidates, name)
		}
	}
	return map[string]any{"voters": voters, "candidates": candidates}
}
