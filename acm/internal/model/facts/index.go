package facts

import (
	"maps"
	"slices"
)

// indexEditor builds the next index from a published one, copying only the groups that change.
type indexEditor struct {
	base        *Index
	pods        int
	unavailable *editor[Unavailable]
	groups      map[string]*editor[Group]
	downGroups  map[string][]string
	// owned are the groups that this editor has created and may change.
	owned map[*Group]bool
}

func editIndex(base *Index) *indexEditor {
	return &indexEditor{
		base: base, pods: base.Pods, unavailable: editTable(base.Unavailable),
		groups: map[string]*editor[Group]{}, downGroups: map[string][]string{}, owned: map[*Group]bool{},
	}
}

// GroupsOf returns the pod's group in each grouping. A pod without a node or a zone has no group in that grouping.
func GroupsOf(p *Pod) map[string]string {
	groups := make(map[string]string, len(p.Groups)+4)
	maps.Copy(groups, p.Groups)
	groups[ByApplication] = ByApplication
	groups[BySet] = p.Set
	if p.Zone != "" {
		groups[ByZone] = p.Zone
	}
	if p.Node != "" {
		groups[ByNode] = p.Node
	}
	return groups
}

// GroupOf returns one entry of GroupsOf, without allocating the map.
func GroupOf(p *Pod, grouping string) (group string, in bool) {
	switch {
	case grouping == ByApplication:
		return ByApplication, true
	case grouping == BySet:
		return p.Set, true
	case grouping == ByZone && p.Zone != "":
		return p.Zone, true
	case grouping == ByNode && p.Node != "":
		return p.Node, true
	}
	group, in = p.Groups[grouping]
	return group, in
}

// sameInIndex reports whether two rows of a pod are equal in all fields that the index and the identities use.
func sameInIndex(a, b *Pod) bool {
	return a != nil && b != nil && a.Set == b.Set && a.Index == b.Index && a.Zone == b.Zone && a.Node == b.Node &&
		a.Available == b.Available && a.Since == b.Since && maps.Equal(a.Groups, b.Groups)
}

func (e *indexEditor) addPod(name string, p *Pod) {
	e.pods++
	if !p.Available {
		e.unavailable.setRow(name, reuseIfEqual(e.unavailable.getRow(name), &Unavailable{Set: p.Set, Since: p.Since}))
	}
	for grouping, group := range GroupsOf(p) {
		g := e.mutableGroup(grouping, group)
		g.Size++
		if !p.Available {
			g.down = insertSorted(g.down, name)
			e.recountUnavailable(grouping, group, g)
		}
	}
}

func (e *indexEditor) removePod(name string, p *Pod) {
	e.pods--
	if !p.Available {
		e.unavailable.setRow(name, nil)
	}
	for grouping, group := range GroupsOf(p) {
		g := e.mutableGroup(grouping, group)
		g.Size--
		if !p.Available {
			g.down = removeSorted(g.down, name)
			e.recountUnavailable(grouping, group, g)
		}
		if g.Size == 0 {
			e.groups[grouping].setRow(group, nil)
		}
	}
}

// recountUnavailable updates a group's count and examples, and the grouping's list of groups with a pod down, after g.down has changed.
func (e *indexEditor) recountUnavailable(grouping, group string, g *Group) {
	g.Unavailable, g.Examples = len(g.down), Examples(g.down)
	down, owned := e.downGroups[grouping]
	if !owned {
		down = slices.Clone(e.base.downGroups[grouping])
	}
	if len(g.down) > 0 {
		down = insertSorted(down, group)
	} else {
		down = removeSorted(down, group)
	}
	e.downGroups[grouping] = down
}

// mutableGroup returns a group that may be changed. It copies or creates the group on the first call.
func (e *indexEditor) mutableGroup(grouping, group string) *Group {
	table, ok := e.groups[grouping]
	if !ok {
		table = editTable(e.base.Groups[grouping])
		e.groups[grouping] = table
	}
	g := table.getRow(group)
	if g != nil && e.owned[g] {
		return g
	}
	next := &Group{Examples: []string{}}
	if g != nil {
		*next = *g
		next.down = slices.Clone(g.down)
	}
	e.owned[next] = true
	table.setRow(group, next)
	return next
}

// buildIndex returns the edited index, or the original if nothing has changed.
func (e *indexEditor) buildIndex() *Index {
	if len(e.groups) == 0 {
		return e.base
	}
	next := &Index{
		Pods: e.pods, Unavailable: e.unavailable.buildTable(),
		Groups: maps.Clone(e.base.Groups), downGroups: maps.Clone(e.base.downGroups),
	}
	maps.Copy(next.downGroups, e.downGroups)
	for grouping, table := range e.groups {
		next.Groups[grouping] = table.buildTable()
		if next.Groups[grouping].Len() == 0 && !slices.Contains(fixedGroupings, grouping) {
			delete(next.Groups, grouping)
			delete(next.downGroups, grouping)
		}
	}
	return next
}

// fixedGroupings are in the index even without a group.
var fixedGroupings = []string{ByApplication, BySet, ByZone, ByNode}

func emptyIndex() *Index {
	i := &Index{Unavailable: &Table[Unavailable]{}, Groups: map[string]*Table[Group]{}, downGroups: map[string][]string{}}
	for _, grouping := range fixedGroupings {
		i.Groups[grouping] = &Table[Group]{}
	}
	return i
}
