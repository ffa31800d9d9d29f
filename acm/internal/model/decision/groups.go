package decision

import (
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// fixedGroupings are the groupings of input.target.groups beside shard.
var fixedGroupings = []string{facts.ByApplication, facts.BySet, facts.ByZone, facts.ByNode}

// memberships are the target's groups: the fixed groupings, and those that the manifest declares.
// A grouping that is unknown for this pod is absent.
func (d *derivation) memberships(p *facts.Pod) (groups, custom map[string][]Membership) {
	groups, custom = map[string][]Membership{}, map[string][]Membership{}
	in := map[string]string{facts.ByApplication: facts.ByApplication}
	if p != nil {
		in = facts.GroupsOf(p)
	}
	in[facts.BySet] = d.step.Set
	for grouping, name := range in {
		m := d.membership(grouping, name)
		if p != nil && !d.snapshot.Wanted(p.Set, p.Index) {
			m.Size++ // the index leaves out what no set wants, but the target is there until the step takes it
		}
		if slices.Contains(fixedGroupings, grouping) {
			groups[grouping] = []Membership{m}
		} else {
			custom[grouping] = []Membership{m}
		}
	}
	if d.snapshot.Shards() != nil {
		groups[facts.ByShard] = d.shardMemberships()
	}
	return groups, custom
}

func (d *derivation) membership(grouping, name string) Membership {
	index := d.snapshot.Index()
	group := index.Groups[grouping].Get(name)
	m := Membership{Name: name}
	if group != nil {
		m.Size = group.Size
	}
	down, disturbed := group.Down(), index.DownGroups(grouping)
	if len(d.joining) > 0 {
		joiningIn := d.joiningByGroup(grouping)
		m.Size -= joiningIn[name]
		down = slices.DeleteFunc(slices.Clone(down), d.joins)
		disturbed = slices.DeleteFunc(slices.Clone(disturbed), func(g string) bool {
			return joiningIn[g] > 0 && d.onlyJoiningDown(grouping, g)
		})
	}
	var pods, groups []string
	for _, f := range d.falling {
		switch g, in := facts.GroupOf(f.pod, grouping); {
		case in && g == name:
			pods = append(pods, f.name)
		case in:
			groups = with(groups, g)
		}
	}
	others, otherGroups := namesWithout(union(down, pods), d.step.Pod), namesWithout(union(disturbed, groups), name)
	m.OthersDown, m.Others = others.Count, others.Examples
	m.OtherGroupsDown, m.OtherGroups = otherGroups.Count, otherGroups.Examples
	return m
}

// joiningByGroup counts the joining pods that the index has.
func (d *derivation) joiningByGroup(grouping string) map[string]int {
	counts := map[string]int{}
	for _, pod := range d.joining {
		if p := d.snapshot.Pods().Get(pod); p != nil && d.snapshot.Wanted(p.Set, p.Index) {
			g, _ := facts.GroupOf(p, grouping)
			counts[g]++
		}
	}
	return counts
}

// onlyJoiningDown says whether every unavailable pod of the group is just joining.
func (d *derivation) onlyJoiningDown(grouping, group string) bool {
	return !slices.ContainsFunc(d.snapshot.Index().Groups[grouping].Get(group).Down(), func(pod string) bool { return !d.joins(pod) })
}

// union merges two sorted lists and changes neither. The result may be the first list itself.
func union(sorted, more []string) []string {
	if len(more) == 0 {
		return sorted
	}
	all := make([]string, 0, len(sorted)+len(more))
	for _, name := range more {
		at, found := slices.BinarySearch(sorted, name)
		all, sorted = append(all, sorted[:at]...), sorted[at:]
		if !found {
			all = append(all, name)
		}
	}
	return append(all, sorted...)
}

// with and without change a sorted list of their caller's.
func with(sorted []string, name string) []string {
	at, found := slices.BinarySearch(sorted, name)
	if found {
		return sorted
	}
	return slices.Insert(sorted, at, name)
}

func without(sorted []string, name string) []string {
	at, found := slices.BinarySearch(sorted, name)
	if !found {
		return sorted
	}
	return slices.Delete(sorted, at, at+1)
}
