package mysql

import (
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// group combines the answers of one collection.
type group struct {
	answers map[string]ask.Answer[client.State]
	// states has the pods that answer, and serving those of them that reach a majority.
	states, serving map[string]*client.State
	// primary is the primary's pod; empty when there is none.
	primary string
	// named counts the serving members that call a UUID their primary.
	named map[string]int
}

// newGroup combines the answers and finds the primary.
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

// buildFacts converts the answers to facts. podless has the members without a pod, by UUID.
func (g *group) buildFacts(tracker *election.Tracker, podless map[string]client.Member, now float64) *facts.Facts {
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}, Raw: g.rawFacts(podless)}
	for pod, a := range g.answers {
		f.Members[pod] = g.buildMember(pod, a)
	}
	isSplit := g.isSplit()
	for pod, s := range g.states {
		f.Members[pod].DirectoryID = s.UUID
		f.Members[pod].Position = s.Position().Count()
		f.Members[pod].Unshared = g.whyUnshared(pod, isSplit)
	}
	leader := g.primary
	for uuid, seen := range podless {
		m := g.podlessRow(seen)
		f.Members[rowName(uuid)] = m
		if *m.CaughtUp && election.Wins(uuid, g.named) {
			leader = rowName(uuid)
			m.Role = facts.RoleLeader
		}
	}
	if len(g.states) == 0 {
		f.Election = tracker.Lose()
	} else {
		f.Election = tracker.Observe(leader, 0, len(g.serving) > 0, now)
	}
	return f
}

// buildMember returns the member of one pod.
func (g *group) buildMember(pod string, a ask.Answer[client.State]) *facts.Member {
	m := &facts.Member{Voter: new(true), Unknown: map[string]string{}}
	s := a.Value
	switch {
	case s == nil:
		a.FillUnanswered(m, "role", "lag")
	case g.serving[pod] == nil, g.isDroppedByPrimary(s):
		m.Healthy = new(false)
		m.CaughtUp = new(false)
		m.SetUnknown("the server is in no group that has a majority; it calls itself "+s.Own().State, "role", "lag")
	default:
		m.Role = facts.RoleFollower
		m.Healthy = new(true)
		m.CaughtUp = new(s.Own().State == client.Online)
		m.Lag = new(s.Own().Queue)
		if pod == g.primary {
			m.Role = facts.RoleLeader
		}
	}
	return m
}

// isDroppedByPrimary reports whether there is a primary, and it does not count the server as a voter.
func (g *group) isDroppedByPrimary(s *client.State) bool {
	return g.primary != "" && !g.states[g.primary].MemberByUUID(s.UUID).Votes()
}

// rawFacts returns the members' states and positions, for a bundle's own rules.
func (g *group) rawFacts(withoutPod map[string]client.Member) map[string]any {
	members := map[string]any{}
	positions := map[string]any{}
	inGroup := []any{}
	withoutPosition := []any{}
	singlePrimary := true
	outsideGroup := map[string]*client.State{}
	for _, pod := range slices.Sorted(maps.Keys(g.answers)) {
		s := g.states[pod]
		if s == nil {
			withoutPosition = append(withoutPosition, pod)
			continue
		}
		members[pod] = map[string]any{"state": s.Own().State, "lag": s.Own().Queue}
		singlePrimary = singlePrimary && s.SinglePrimary
		if s.Own().Votes() {
			inGroup = append(inGroup, pod)
			withoutPosition = append(withoutPosition, pod)
		} else {
			outsideGroup[pod] = s
			positions[pod] = s.Position().Name()
		}
	}
	for uuid, m := range withoutPod {
		members[rowName(uuid)] = map[string]any{"state": m.State, "lag": m.Queue}
	}
	raw := map[string]any{"members": members, "positions": positions, "untold": withoutPosition}
	if len(g.states) > 0 {
		raw["group"] = inGroup
		raw["split"] = g.isSplit()
		raw["single_primary"] = singlePrimary
	}
	if pod := podToBootstrap(outsideGroup); pod != "" {
		raw["first"] = pod
	}
	return raw
}

// isSplit reports whether two members each have a majority, and neither lists the other.
func (g *group) isSplit() bool {
	for _, a := range g.serving {
		for _, b := range g.serving {
			if a.MemberByUUID(b.UUID).State == client.Offline && b.MemberByUUID(a.UUID).State == client.Offline {
				return true
			}
		}
	}
	return false
}

// podToBootstrap returns the pod that goes before all others, by State.GoesBefore, or "" if there is none.
func podToBootstrap(states map[string]*client.State) string {
	for pod, s := range states {
		before := 0
		for _, other := range states {
			if s.GoesBefore(other) {
				before++
			}
		}
		if before == len(states)-1 {
			return pod
		}
	}
	return ""
}
