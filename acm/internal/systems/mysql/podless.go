package mysql

import (
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// maxMembers is the size of the largest group (MySQL's manual, "Group Replication Limitations").
const maxMembers = 9

// podlessTracker remembers the group's members that no pod of the application runs.
type podlessTracker struct {
	// known has the UUID that each pod reported last.
	known map[string]string
	// Podless identifies a member by its UUID, both as the key and as the name of the row.
	match.Podless
}

func newPodlessTracker() *podlessTracker {
	return &podlessTracker{known: map[string]string{}, Podless: match.Podless{Ours: map[string]bool{}}}
}

// podlessMembers updates the tracker, and returns the members without a pod, by UUID. One that the group has forgotten is Offline.
func (o *podlessTracker) podlessMembers(g *group, now float64) map[string]client.Member {
	listed := g.listedMembers()
	podOf := match.ByAnswer(o.known, g.answers, func(a ask.Answer[client.State]) string {
		if a.Value == nil {
			return ""
		}
		return a.Value.UUID
	})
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
	// A new member may belong to a pod that has never answered. It gets no row, since that pod already blocks the other pods' steps.
	unidentifiedPods := len(g.answers) - len(o.known)
	for _, uuid := range slices.Sorted(maps.Keys(listed)) {
		isRemembered := o.Has(uuid)
		if !isRemembered && unidentifiedPods > 0 {
			unidentifiedPods--
			continue
		}
		found[uuid] = listed[uuid]
		isForeignVoter := listed[uuid].Votes() && !o.Ours[uuid]
		if isRemembered || isForeignVoter {
			o.Note(uuid, match.Sighting{Key: uuid, At: now}, maxMembers)
		}
	}
	return found
}

// listedMembers returns the members that any pod in a group lists, by UUID. Views differ for moments, and the worst state counts.
func (g *group) listedMembers() map[string]client.Member {
	rank := map[string]int{client.Recovering: 1, client.Online: 2}
	listed := map[string]client.Member{}
	for _, pod := range slices.Sorted(maps.Keys(g.states)) {
		if !g.states[pod].Own().Votes() {
			continue
		}
		for _, m := range g.states[pod].Members {
			before, isListed := listed[m.UUID]
			if !isListed || rank[m.State] < rank[before.State] {
				listed[m.UUID] = m
			}
		}
	}
	return listed
}

func rowName(uuid string) string { return "member-" + uuid }

// podlessRow returns the row of a member without a pod. The collector cannot ask that member, so it uses the group's view.
func (g *group) podlessRow(seen client.Member) *facts.Member {
	m := &facts.Member{Voter: new(true), Healthy: new(false), CaughtUp: new(false), Unknown: map[string]string{}}
	if !seen.Votes() || len(g.serving) == 0 {
		m.SetUnknown("no pod runs this member, and it is in no group that has a majority", "role", "lag")
		return m
	}
	m.Role = facts.RoleFollower
	m.Healthy = new(true)
	m.CaughtUp = new(seen.State == client.Online)
	m.Lag = new(seen.Queue)
	return m
}
