package mysql

import (
	"cmp"
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

const (
	// missedSeconds is how long a member without a pod counts as down once the group has forgotten it. The group does so
	// within seconds, and nothing tells a member that will return from one that was removed.
	missedSeconds = 600
	// mostMembers is the size of the largest group (MySQL's manual, "Group Replication Limitations").
	mostMembers = 9
)

// outsiders follows the group's members that no pod of the application runs.
type outsiders struct {
	// known is the UUID that each pod told last.
	known map[string]string
	// ours are the members that have a pod, or had one and are still listed. Nobody misses them after a scale-in.
	ours map[string]bool
	// listedAt is when the group last listed each of the others.
	listedAt map[string]float64
}

func newOutsiders() *outsiders {
	return &outsiders{known: map[string]string{}, ours: map[string]bool{}, listedAt: map[string]float64{}}
}

// observe returns the members without a pod, by UUID. One that the group has forgotten is Offline.
func (o *outsiders) observe(g *group, now float64) map[string]client.Member {
	listed := g.listed()
	podOf := match.ByAnswer(o.known, g.answers, func(a ask.Answer[client.State]) string { return cmp.Or(a.Value, &client.State{}).UUID })
	maps.DeleteFunc(o.ours, func(uuid string, _ bool) bool { return listed[uuid].UUID == "" })
	for uuid := range podOf {
		o.ours[uuid] = true
		delete(listed, uuid)
	}
	maps.DeleteFunc(o.listedAt, func(uuid string, at float64) bool { return o.ours[uuid] || now-at >= missedSeconds })
	found := map[string]client.Member{}
	for uuid := range o.listedAt {
		found[uuid] = client.Member{UUID: uuid, State: client.Offline}
	}
	// A pod that has never answered may run any member that is new here. It holds the others up by itself.
	nameless := len(g.answers) - len(o.known)
	for _, uuid := range slices.Sorted(maps.Keys(listed)) {
		_, met := o.listedAt[uuid]
		if !met && nameless > 0 {
			nameless--
			continue
		}
		found[uuid] = listed[uuid]
		if met || listed[uuid].Votes() && !o.ours[uuid] && len(o.listedAt) < mostMembers {
			o.listedAt[uuid] = now
		}
	}
	return found
}

// listed are the members that any pod in a group lists, by UUID. Views differ for moments, and the worst one counts.
func (g *group) listed() map[string]client.Member {
	rank := map[string]int{client.Recovering: 1, client.Online: 2}
	listed := map[string]client.Member{}
	for _, pod := range slices.Sorted(maps.Keys(g.states)) {
		if !g.states[pod].Own().Votes() {
			continue
		}
		for _, m := range g.states[pod].Members {
			if before, met := listed[m.UUID]; !met || rank[m.State] < rank[before.State] {
				listed[m.UUID] = m
			}
		}
	}
	return listed
}

func rowName(uuid string) string { return "member-" + uuid }

// outsider is the row of a member without a pod. Nobody asks it, so it is what the group says of it.
func (g *group) outsider(seen client.Member) *facts.Member {
	m := &facts.Member{Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{}}
	if !seen.Votes() || len(g.serving) == 0 {
		m.SetUnknown("no pod runs this member, and it is in no group that has a majority", "role", "lag")
		return m
	}
	m.Role, m.Healthy, m.CaughtUp, m.Lag = facts.RoleFollower, new(true), new(seen.State == client.Online), new(seen.Queue)
	return m
}
