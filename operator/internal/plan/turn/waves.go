package turn

import (
	"cmp"
	"slices"
	"strings"
)

// InOrder sorts the names of nodes for an upgrade: zone by zone, since applications spread over zones.
func (p *Pool) InOrder(names []string) []string {
	nodes := p.named(names)
	slices.SortFunc(nodes, func(a, b *node) int {
		return cmp.Or(strings.Compare(a.zone(), b.zone()), strings.Compare(a.Name, b.Name))
	})
	return namesOf(nodes)
}

// Pick chooses at most so many of the pending nodes, in their order, that can be out together with the taken ones: the pods that
// stay down fit their caps. It never takes more than half of the nodes that take pods, since the others need a place.
func (p *Pool) Pick(taken, pending []string, most int) []string {
	out, closed := p.named(taken), map[*node]bool{}
	usable := len(p.open[""])
	for _, n := range out {
		if closed[n] = true; !slices.Contains(p.open[""], n) {
			usable++
		}
	}
	before := len(out)
	for _, n := range p.named(pending) {
		if len(out)-before >= most || len(out) >= max(1, usable/2) {
			break
		}
		if closed[n] = true; p.fit(append(out, n), closed) {
			out = append(out, n)
		} else {
			delete(closed, n)
		}
	}
	return namesOf(out[before:])
}

// fit says whether the nodes can be out together. One node always can: what holds it is the operator's to say.
func (p *Pool) fit(nodes []*node, closed map[*node]bool) bool {
	used := demand{}
	for _, n := range nodes {
		need := demandOf(slices.DeleteFunc(slices.Clone(n.members), func(m *member) bool { return !p.staysDown(m, n, closed) }))
		if len(need.over(used)) > 0 {
			return false
		}
		used.add(need)
	}
	return true
}

// Waves are the groups in which Pick takes the nodes, if all of a group end together.
func (p *Pool) Waves(names []string, most int) (waves [][]string) {
	for pending := p.InOrder(names); len(pending) > 0; {
		wave := p.Pick(nil, pending, max(1, most))
		waves, pending = append(waves, wave), slices.DeleteFunc(pending, func(name string) bool { return slices.Contains(wave, name) })
	}
	return waves
}

// Load is what some nodes ask of one set.
type Load struct {
	Namespace, Set string
	// Pods are on those nodes, and Down of them stay down with their node.
	Pods, Down int32
	// Cap is how many may be down at once.
	Cap int32
}

// Rounds is how often so many pods of the set must go, one group after another.
func (l Load) Rounds(pods int32) int { return int((pods + l.Cap - 1) / l.Cap) }

// Loads are those of all sets with pods on the nodes. The nodes count as closed one at a time.
func (p *Pool) Loads(names []string) []Load {
	at := map[*set]int{}
	var loads []Load
	for _, n := range p.named(names) {
		for _, m := range n.members {
			if _, known := at[m.set]; !known {
				at[m.set], loads = len(loads), append(loads, Load{Namespace: m.Namespace, Set: m.set.Name, Cap: min(m.set.budget.limit, m.set.application.limit)})
			}
			if loads[at[m.set]].Pods++; p.staysDown(m, n, nil) {
				loads[at[m.set]].Down++
			}
		}
	}
	return loads
}

// named leaves out the nodes that do not exist.
func (p *Pool) named(names []string) (nodes []*node) {
	for _, name := range names {
		if n := p.byName[name]; n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func namesOf(nodes []*node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}
