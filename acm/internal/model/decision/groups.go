package decision

import (
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// fixedGroupings are the groupings of input.target.groups beside shard.
var fixedGroupings = []string{facts.ByApplication, facts.BySet, facts.ByZone, facts.ByNode}

// targetGroups returns the target's groups in the fixed groupings, and in those that the manifest declares.
// It leaves out a grouping in which the target's group is unknown.
func (d *derivation) targetGroups(p *facts.Pod) (groups, custom map[string][]Membership) {
	groups, custom = map[string][]Membership{}, map[string][]Membership{}
	in := map[string]string{facts.ByApplication: facts.ByApplication}
	if p != nil {
		in = facts.GroupsOf(p)
	}
	in[facts.BySet] = d.step.Set
	for grouping, name := range in {
		m := d.membershipIn(grouping, name)
		if p != nil && !d.snapshot.Wanted(p.Set, p.Index) {
			m.Size++ // the index leaves out pods that no set wants, but the target exists until the step removes it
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

// membershipIn returns the size of one group, its other pods that are down or going down, and the grouping's other groups with such a pod.
// Pods that are just joining do not count.
func (d *derivation) membershipIn(grouping, name string) Membership {
	index := d.snapshot.Index()
	group := index.Groups[grouping].Get(name)
	m := Membership{Name: name}
	if group != nil {
		m.Size = group.Size
	}
	down := group.Down()
	disturbed := index.DownGroups(grouping)
	if len(d.joining) > 0 {
		joiningIn := d.joiningByGroup(grouping)
		m.Size -= joiningIn[name]
		down = slices.DeleteFunc(slices.Clone(down), d.isJoining)
		disturbed = slices.DeleteFunc(slices.Clone(disturbed), func(g string) bool {
			return joiningIn[g] > 0 && d.onlyJoiningDown(grouping, g)
		})
	}
	var pods, groups []string
	for _, f := range d.aboutToGoDown {
		g, in := facts.GroupOf(f.pod, grouping)
		switch {
		case in && g == name:
			pods = append(pods, f.name)
		case in:
			groups = insertSorted(groups, g)
		}
	}
	others := namesWithout(mergeSorted(down, pods), d.step.Pod)
	otherGroups := namesWithout(mergeSorted(disturbed, groups), name)
	m.OthersDown, m.Others = others.Count, others.Examples
	m.OtherGroupsDown, m.OtherGroups = otherGroups.Count, otherGroups.Examples
	return m
}

// joiningByGroup counts the joining pods that are already in the index, by group.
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

// onlyJoiningDown reports whether every unavailable pod of the group is just joining.
func (d *derivation) onlyJoiningDown(grouping, group string) bool {
	for _, pod := range d.snapshot.Index().Groups[grouping].Get(group).Down() {
		if !d.isJoining(pod) {
			return false
		}
	}
	return true
}

// mergeSorted returns the union of two sorted lists, and changes neither. The result may be the first list itself.
func mergeSorted(sorted, more []string) []string {
	if len(more) == 0 {
		return sorted
	}
	all := make([]string, 0, len(sorted)+len(more))
	for _, name := range more {
		at, found := slices.BinarySearch(sorted, name)
		all = append(all, sorted[:at]...)
		sorted = sorted[at:]
		if !found {
			all = append(all, name)
		}
	}
	return append(all, sorted...)
}

// insertSorted adds a name to a sorted list in place, unless the list has it.
func insertSorted(sorted []string, name string) []string {
	at, found := slices.BinarySearch(sorted, name)
	if found {
		return sorted
	}
	return slices.Insert(sorted, at, name)
}

// removeSorted removes a name from a sorted list in place.
func removeSorted(sorted []string, name string) []string {
	at, found := slices.BinarySearch(sorted, name)
	if !found {
		return sorted
	}
	return slices.Delete(sorted, at, at+1)
}
