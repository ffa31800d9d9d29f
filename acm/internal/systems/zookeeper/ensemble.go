package zookeeper

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/match"
)

// ensemble is what all answers together say.
type ensemble struct {
	answers map[string]ask.Answer[server]
	// leader is the pod that leads; empty when nobody does.
	leader string
	// voters are the addresses of the configuration's voters by id; empty when nobody ever told.
	voters map[string]string
	// groups are the voters' weights by group and id; empty for a plain majority.
	groups map[string]map[string]float64
	// podOf is the pod of a voter. open are the pods whose member is not known.
	podOf map[string]string
	open  map[string]bool
	// newest is the highest zxid of all.
	newest uint64
}

// facts makes the normal form of the answers.
func (c *Collector) facts(answers map[string]ask.Answer[server], pods *facts.Table[facts.Pod], now float64) *facts.Facts {
	e := &ensemble{answers: answers, leader: leaderOf(answers), open: map[string]bool{}}
	c.configure(e)
	e.match(c.known, pods)
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Raw: e.raw()}
	serves, leads := map[string]bool{}, answers[e.leader].Value
	for pod, a := range answers {
		f.Members[pod], serves[pod] = e.member(pod, a), a.Value != nil && a.Value.mode != ""
		if votes, _ := e.voterOf(pod); c.mixed[pod] && !serves[pod] && !votes && len(e.voters) > 0 {
			f.Members[pod].Voter, f.Members[pod].Unknown["voter"] = nil, match.OtherCluster
		}
	}
	c.mixed.Observe(serves, leads != nil && e.split(leads))
	for _, id := range e.withoutPod() {
		f.Members["server-"+id] = &facts.Member{
			Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{"role": noPod, "lag": noPod},
		}
	}
	f.Election = c.elected(e, now)
	return f
}

const noPod = "no pod runs this member"

// leaderOf is who says that it leads, in the newest epoch, with a majority in step. A member alone is its own leader.
func leaderOf(answers map[string]ask.Answer[server]) string {
	best, followers := "", 0
	for _, pod := range slices.Sorted(maps.Keys(answers)) {
		s := answers[pod].Value
		switch {
		case s == nil:
		case s.mode == follower:
			followers++
		case s.mode == leader, s.mode == standalone && len(answers) == 1:
			if best == "" || epoch(s) > epoch(answers[best].Value) {
				best = pod
			}
		}
	}
	if best == "" || answers[best].Value.mode == standalone {
		return best
	}
	inStep, size := answers[best].Value.inStep, answers[best].Value.size
	if size == 0 { // it tells only its mode
		inStep, size = followers+1, len(answers)
	}
	if inStep <= size/2 {
		return ""
	}
	return best
}

func epoch(s *server) uint64 { return s.zxid >> 32 }

// configure takes the configuration of the leader, else of anybody who serves, else the last one.
func (c *Collector) configure(e *ensemble) {
	for _, pod := range append([]string{e.leader}, slices.Sorted(maps.Keys(e.answers))...) {
		if s := e.answers[pod].Value; s != nil && s.mode != "" && len(s.voters) > 0 {
			c.voters = s.voters
			if s.groups != nil { // the AdminServer tells the voters without them
				c.groups = s.groups
			}
			break
		}
	}
	e.voters, e.groups = c.voters, c.groups
}

// match finds the pods of the voters: by their answers, then by their addresses.
func (e *ensemble) match(known map[string]string, pods *facts.Table[facts.Pod]) {
	e.podOf = match.ByAnswer(known, e.answers, func(a ask.Answer[server]) string { return cmp.Or(a.Value, &server{}).id })
	match.ByAddress(e.podOf, pods, e.voters, func(id string) []string { return []string{e.voters[id]} })
	maps.DeleteFunc(e.podOf, func(id, _ string) bool { _, votes := e.voters[id]; return !votes })
	for pod, a := range e.answers {
		if a.Value != nil {
			e.newest = max(e.newest, a.Value.zxid)
		}
		if votes, _ := e.voterOf(pod); !votes && known[pod] == "" {
			e.open[pod] = true
		}
	}
}

// voterOf says whether the pod is a configured voter, and whether that is known. Any open pod may run a voter that has
// no pod.
func (e *ensemble) voterOf(pod string) (votes, told bool) {
	for _, p := range e.podOf {
		if p == pod {
			return true, true
		}
	}
	return false, len(e.voters) > 0 && (!e.open[pod] || len(e.podOf) == len(e.voters))
}

// withoutPod returns the IDs of the voters that no pod can be running.
func (e *ensemble) withoutPod() []string {
	var ids []string
	for _, id := range slices.Sorted(maps.Keys(e.voters)) {
		if e.podOf[id] == "" {
			ids = append(ids, id)
		}
	}
	return ids[min(len(e.open), len(ids)):]
}

// member is the row of one pod.
func (e *ensemble) member(pod string, a ask.Answer[server]) *facts.Member {
	m := &facts.Member{Unknown: map[string]string{}}
	e.vote(m, pod, a.Value)
	switch {
	case a.Value == nil:
		a.Unanswered(m, "role", "lag")
	case a.Value.mode == "" && e.leader != "":
		m.CaughtUp = new(false)
		m.SetUnknown(errIdle.Error(), "role", "healthy", "lag")
	case a.Value.mode == "":
		m.SetUnknown(errIdle.Error(), "role", "healthy", "caught_up", "lag")
	case a.Value.mode == leader && pod != e.leader, a.Value.mode == standalone && pod != e.leader:
		m.SetUnknown("it says "+a.Value.mode+", and no majority is in step with it", "role", "healthy", "caught_up", "lag")
	default:
		e.describe(m, pod, a.Value)
	}
	return m
}

func (e *ensemble) vote(m *facts.Member, pod string, s *server) {
	votes, told := e.voterOf(pod)
	switch {
	case told:
		m.Voter = &votes
	case s != nil && s.mode != "":
		m.Voter = new(s.mode != observer)
	default:
		m.Unknown["voter"] = "nobody tells the ensemble's configuration, or it cannot be told which of its members this pod is"
	}
}

// describe tells of a member that serves.
func (e *ensemble) describe(m *facts.Member, pod string, s *server) {
	m.Healthy, m.Connections = new(true), s.connections
	if s.connections == nil {
		m.SetUnknown("its reply to srvr has no number of connections", "connections")
	}
	m.Role = map[string]facts.Role{follower: facts.RoleFollower, observer: facts.RoleObserver}[s.mode]
	if pod == e.leader {
		m.Role = facts.RoleLeader
	}
	if e.leader == "" {
		m.SetUnknown("there is no leader to compare with", "lag", "caught_up")
		return
	}
	lag := lagOf(s.zxid, e.newest)
	m.Lag, m.CaughtUp = &lag, new(lag <= maxLag)
}

// lagOf compares a zxid with the newest. A member shows the epoch before until the first transaction of a new one.
func lagOf(member, newest uint64) float64 {
	const number = 1<<32 - 1
	if member>>32 < newest>>32 {
		return float64(newest & number)
	}
	return float64(newest&number) - float64(member&number)
}

// raw is what the members said, for a bundle's own rules.
func (e *ensemble) raw() map[string]any {
	members, refused := map[string]any{}, map[string]any{}
	for pod, a := range e.answers {
		if a.Value == nil {
			continue
		}
		row := map[string]any{"serving": a.Value.mode != ""}
		if a.Value.mode != "" {
			row["mode"], row["zxid"] = a.Value.mode, float64(a.Value.zxid)
		}
		members[pod] = row
		if len(a.Value.refused) > 0 {
			refused[pod] = strings.Join(a.Value.refused, "; ")
		}
	}
	raw := map[string]any{"members": members, "unknown": refused}
	if len(e.groups) > 0 {
		raw["groups"] = e.weights()
	}
	if leads := e.answers[e.leader].Value; leads != nil {
		raw["split"] = e.split(leads)
		if len(e.voters) == 0 && leads.size > 0 {
			raw["counted"] = map[string]any{"voters": float64(leads.size), "in_step": float64(leads.inStep)}
		}
	}
	return raw
}

// weights are the groups with the names of members in place of ids.
func (e *ensemble) weights() map[string]any {
	groups := map[string]any{}
	for group, weights := range e.groups {
		named := map[string]any{}
		for id, weight := range weights {
			named[cmp.Or(e.podOf[id], "server-"+id)] = weight
		}
		groups[group] = named
	}
	return groups
}

// split says whether some pod serves without this leader. ZooKeeper has no id for an ensemble, ids of servers repeat,
// and members of one ensemble may spell their addresses differently. So it counts who leads and who follows.
func (e *ensemble) split(leads *server) bool {
	followers := 0
	for pod, s := range ask.Values(e.answers) {
		if pod != e.leader && (s.mode == leader || s.mode == standalone) {
			return true
		}
		if s.mode == follower {
			followers++
		}
	}
	return leads.size > 0 && followers > leads.followers
}
