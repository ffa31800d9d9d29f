package facts

import (
	"iter"
	"slices"

	"k8s.io/utils/ptr"
)

// Placement says which shards each pod holds and leads, so that nobody scans them. Lists are sorted, and callers must
// not change them.
type Placement struct {
	holds, leads *Table[[]string]
	headless     []string
}

// Holds are the shards of which the pod has a copy.
func (p *Placement) Holds(pod string) []string { return listOf(p.holds.Get(pod)) }

// Leads are the shards whose leader the pod is said to be, whether or not it is up.
func (p *Placement) Leads(pod string) []string { return listOf(p.leads.Get(pod)) }

// Headless are the shards without a leader.
func (p *Placement) Headless() []string { return p.headless }

// Pods visits everybody who holds or leads a shard, once or twice.
func (p *Placement) Pods() iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, table := range []*Table[[]string]{p.holds, p.leads} {
			for pod := range table.All() {
				if !yield(pod) {
					return
				}
			}
		}
	}
}

func listOf(row *[]string) []string { return ptr.Deref(row, nil) }

// next is the placement after some shards changed, given with what each was and is. A nil table is unknown, and so is
// its placement.
func (p *Placement) next(now *Table[Shard], changed iter.Seq2[string, [2]*Shard]) *Placement {
	if now == nil {
		return nil
	}
	if p == nil {
		p = &Placement{}
	}
	holds, leads := moves{}, moves{}
	for id, row := range changed {
		old, row := row[0], row[1]
		if old == nil || row == nil || !slices.Equal(old.Replicas, row.Replicas) {
			holds.from(id, replicas(old)...)
			holds.to(id, replicas(row)...)
		}
		if old == nil || row == nil || old.Leader != row.Leader {
			leads.from(id, leader(old)...)
			leads.to(id, leader(row)...)
		}
	}
	if len(holds)+len(leads) == 0 {
		return p
	}
	next := &Placement{holds: holds.applied(p.holds), headless: p.headless}
	if nobody := leads[""]; nobody != nil {
		next.headless = nobody.applied(p.headless)
		delete(leads, "")
	}
	next.leads = leads.applied(p.leads)
	return next
}

func replicas(s *Shard) []string {
	if s == nil {
		return nil
	}
	return s.Replicas
}

// leader returns an empty name for a shard without a leader, and nothing for a shard that does not exist.
func leader(s *Shard) []string {
	if s == nil {
		return nil
	}
	return []string{s.Leader}
}

// moves are the shards that leave and join the list of each pod.
type moves map[string]*moved

type moved struct {
	gone  map[string]bool
	added []string
}

func (m moves) of(pod string) *moved {
	if m[pod] == nil {
		m[pod] = &moved{}
	}
	return m[pod]
}

func (m moves) from(id string, pods ...string) {
	for _, pod := range pods {
		of := m.of(pod)
		if of.gone == nil {
			of.gone = map[string]bool{}
		}
		of.gone[id] = true
	}
}

func (m moves) to(id string, pods ...string) {
	for _, pod := range pods {
		of := m.of(pod)
		of.added = append(of.added, id)
	}
}

func (m moves) applied(table *Table[[]string]) *Table[[]string] {
	e := edit(table)
	for pod, of := range m {
		if list := of.applied(listOf(e.get(pod))); len(list) > 0 {
			e.set(pod, &list)
		} else {
			e.set(pod, nil)
		}
	}
	return e.table()
}

func (m *moved) applied(list []string) []string {
	next := make([]string, 0, len(list)+len(m.added))
	for _, id := range list {
		if !m.gone[id] {
			next = append(next, id)
		}
	}
	next = append(next, m.added...)
	slices.Sort(next)
	return slices.Compact(next)
}
