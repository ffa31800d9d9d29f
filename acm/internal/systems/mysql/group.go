package mysql

import (
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// group is what all answers together say.
type group struct {
	answers map[string]ask.Answer[client.State]
	// states are of the pods that answer, and serving of those that reach a majority.
	states, serving map[string]*client.State
	// primary is its pod; empty when there is none.
	primary string
	// named counts the serving members that call a UUID their primary.
	named map[string]int
}

func newGroup(answers map[string]ask.Answer[client.State]) *group {
	g := &group{answers: answers, states: ask.Values(answers), serving: map[string]*client.State{}, named: map[string]int{}}
	for pod, s := range g.states {
		if !s.HasMajority() {
			continue
		}
		g.serving[pod] = s
		for _, m := range s.Members {
			if m.Primary && m.State == client.Online {
				g.named[m.UUID]++
			}
		}
	}
	// A primary that was frozen goes on naming itself until it learns that it was expelled.
	for pod, s := range g.serving {
		if s.Own().Primary && election.Wins(s.UUID, g.named) {
			g.primary = pod
		}
	}
	return g
}

func (g *group) facts(tracker *election.Tracker, outside map[string]client.Member, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Raw: g.raw(outside)}
	for pod, a := range g.answers {
		f.Members[pod] = g.member(pod, a)
	}
	leader := g.primary
	for uuid, seen := range outside {
		m := g.outsider(seen)
		if f.Members[rowName(uuid)] = m; *m.CaughtUp && election.Wins(uuid, g.named) {
			leader, m.Role = rowName(uuid), facts.RoleLeader
		}
	}
	if len(g.states) == 0 {
		f.Election = tracker.Lose()
	} else {
		f.Election = tracker.Observe(leader, 0, len(g.serving) > 0, now)
	}
	return f
}

func (g *group) member(pod string, a ask.Answer[client.State]) *facts.Member {
	m := &facts.Member{Voter: new(true), Unknown: map[string]string{}}
	s := a.Value
	switch {
	case s == nil:
		a.Unanswered(m, "role", "lag")
	case g.serving[pod] == nil, g.primary != "" && !g.states[g.primary].Sees(s.UUID).Votes():
		m.Healthy, m.CaughtUp = new(false), new(false)
		m.SetUnknown("the server is in no group that has a majority; it calls itself "+s.Own().State, "role", "lag")
	default:
		m.Role, m.Healthy, m.CaughtUp, m.Lag = facts.RoleFollower, new(true), new(s.Own().State == client.Online), new(s.Own().Queue)
		if pod == g.primary {
			m.Role = facts.RoleLeader
		}
	}
	return m
}

// raw is what the members said, for a bundle's own rules.
func (g *group) raw(withoutPod map[string]client.Member) map[string]any {
	members, positions, inGroup, untold, single := map[string]any{}, map[string]any{}, []any{}, []any{}, true
	outside := map[string]*client.State{}
	for _, pod := range slices.Sorted(maps.Keys(g.answers)) {
		s := g.states[pod]
		if s == nil {
			untold = append(untold, pod)
			continue
		}
		members[pod], single = map[string]any{"state": s.Own().State, "lag": s.Own().Queue}, single && s.SinglePrimary
		if s.Own().Votes() {
			inGroup, untold = append(inGroup, pod), append(untold, pod)
		} else {
			outside[pod], positions[pod] = s, s.Position().Name()
		}
	}
	for uuid, m := range withoutPod {
		members[rowName(uuid)] = map[string]any{"state": m.State, "lag": m.Queue}
	}
	raw := map[string]any{"members": members, "positions": positions, "untold": untold}
	if len(g.states) > 0 {
		raw["group"], raw["split"], raw["single_primary"] = inGroup, g.split(), single
	}
	if pod := first(outside); pod != "" {
		raw["first"] = pod
	}
	return raw
}

// split says whether two members with a majority each do not know of each other.
func (g *group) split() bool {
	for _, a := range g.serving {
		for _, b := range g.serving {
			if a.Sees(b.UUID).State == client.Offline && b.Sees(a.UUID).State == client.Offline {
				return true
			}
		}
	}
	return false
}

// first is the pod that goes before all others; empty when there is none.
func first(states map[string]*client.State) string {
	for pod, s := range states {
		before := 0
		for _, other := range states {
			if s.Before(other) {
				before++
			}
		}
		if before == len(states)-1 {
			return pod
		}
	}
	return ""
}
