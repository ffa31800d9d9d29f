package mongodb

import (
	"maps"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/common/match"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

// sets are the replica sets of one application, such as the shards of a cluster. Mostly there is one.
type sets struct {
	// hosts and homes remember which member each pod was, and of which set.
	hosts, homes map[string]string
	elections    map[string]election.Tracker
}

// divide gives each pod to one set. Pods that no set lists go to the first.
func (all *sets) divide(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member]) map[string]*set {
	podOf := match.ByAnswer(all.hosts, answers, func(a ask.Answer[member]) string {
		if a.Value == nil {
			return ""
		}
		return a.Value.Own().Host
	})
	found, homes := map[string]*set{}, map[string]string{}
	add := func(pod, name string) {
		if found[name] == nil {
			found[name] = &set{answers: map[string]ask.Answer[member]{}, configured: map[string]client.Configured{}}
		}
		found[name].answers[pod], homes[pod] = answers[pod], name
	}
	for pod, m := range ask.Values(answers) {
		if m.Config != nil {
			add(pod, m.Config.Set)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		found[name].elect()
		found[name].configure(pods, podOf, func(pod string) bool { return hasKey(homes, pod) && homes[pod] != name })
		for pod := range found[name].configured {
			if hasKey(answers, pod) {
				add(pod, name)
			}
		}
	}
	// A set of which nobody answers is still there. Its members must not pass for removed.
	for pod, home := range all.homes {
		if !hasKey(homes, pod) && hasKey(answers, pod) && answers[pod].Value == nil && (found[home] == nil || found[home].best == nil) {
			add(pod, home)
		}
	}
	all.homes = maps.Clone(homes)
	first := ""
	if len(found) > 0 {
		first = slices.Min(slices.Collect(maps.Keys(found)))
	}
	for pod := range answers {
		if !hasKey(homes, pod) {
			add(pod, first)
		}
	}
	return found
}

func hasKey[V any](m map[string]V, key string) bool {
	_, has := m[key]
	return has
}

// facts judges each set by itself. The election is that of the set which is least settled, and shards and hosts are
// known only if they are of every set.
func (all *sets) facts(pods *facts.Table[facts.Pod], answers map[string]ask.Answer[member], now float64) *facts.Facts {
	found := all.divide(pods, answers)
	f := &facts.Facts{Replace: true, Members: map[string]*facts.Member{}}
	shards, hosts, told, trackers := map[string]*facts.Shard{}, map[string]any{}, map[string]any{}, map[string]election.Tracker{}
	for i, name := range slices.Sorted(maps.Keys(found)) {
		s, tracker := found[name], all.elections[name]
		members, e := s.members(), s.election(&tracker, now)
		maps.Copy(f.Members, members)
		if trackers[name] = tracker; i == 0 || lessSettled(e, f.Election) {
			f.Election = e
		}
		if len(found) == 1 {
			name = "data"
		}
		if s.primary != "" {
			shards[name] = s.shard(members)
		}
		if s.best != nil {
			told[name] = s.raw(members)
		}
		for pod, c := range s.configured {
			hosts[pod] = c.Host
		}
	}
	all.elections = trackers
	raw := said(answers, f.Members)
	if f.Raw = raw; len(told) > 0 && len(told) == len(found) {
		raw["hosts"], raw["sets"] = hosts, told
	}
	if len(shards) > 0 && len(shards) == len(found) {
		f.Shards = shards
	}
	return f
}

// lessSettled orders elections: unknown, without a leader, and then from the newest leader to the oldest.
func lessSettled(a, b *facts.Election) bool {
	switch {
	case a == nil || b == nil:
		return a == nil
	case (a.Leader == "") != (b.Leader == ""):
		return a.Leader == ""
	}
	return a.Since > b.Since
}

// said is what the servers said, for a bundle's own rules.
func said(answers map[string]ask.Answer[member], rows map[string]*facts.Member) map[string]any {
	members, backups := map[string]any{}, map[string]any{}
	for pod, m := range ask.Values(answers) {
		said := map[string]any{"state": m.State}
		if lag := rows[pod].Lag; lag != nil {
			said["lag"] = *lag
		}
		members[pod] = said
		if m.Backup != "" {
			backups[pod] = m.Backup
		}
	}
	return map[string]any{"members": members, "backups": backups}
}
