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

// maxMembers is the size of the largest group (MySQL's manual, "Group Replication Limitations").
const maxMembers = 9

// outsiders follows the group's members that no pod of the application runs.
type outsiders struct {
	// known is the UUID that each pod told last.
	known map[string]string
	// Podless has UUIDs as keys and as rows.
	match.Podless
}

func newOutsiders() *outsiders {
	return &outsiders{known: map[string]string{}, Podless: match.Podless{Ours: map[string]bool{}}}
}

// observe returns the members without a pod, by UUID. One that the group has forgotten is Offline.
func (o *outsiders) observe(g *group, now float64) map[string]client.Member {
	listed := g.listed()
	podOf := match.ByAnswer(o.known, g.answers, func(a ask.Answer[client.State]) string { return cmp.Or(a.Value, &client.State{}).UUID })
	maps.DeleteFunc(o.Ours, func(uuid string, _ bool) bool { return listed[uuid].UUID == "" })
	for uuid := range podOf {
		o.Ours[uuid] = true
		delete(listed, uuid)
	}
	o.Begin(o.Ours, now)
	found := map[string]client.Member{}
	for uuid := range o.Seen {
		found[uuid] = client.Member{UUID: uuid, State: client.Offline}
	}
	// A pod that has never answered may run any member that is new here. It holds the others up by itself.
	nameless := len(g.answers) - len(o.known)
	for _, uuid := range slices.Sorted(maps.Keys(listed)) {
		met := o.Has(uuid)
		if !met && nameless > 0 {
			nameless--
			continue
		}
		found[uuid] = listed[uuid]
		if met || listed[uuid].Votes() && !o.Ours[uuid] {
			o.Note(uuid, match.Sighting{Key: uuid, At: now}, maxMembers)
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
