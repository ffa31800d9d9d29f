package facts

import (
	"iter"
	"slices"

	"k8s.io/utils/ptr"
)

// Placement indexes the shards by pod, so that no caller has to scan them. Its lists are sorted, and callers must not change them.
type Placement struct {
	holds, leads *Table[[]string]
	headless     []string
}

// Holds returns the shards of which the pod has a copy.
func (p *Placement) Holds(pod string) []string { return listOf(p.holds.Get(pod)) }

// Leads returns the shards that name the pod as their leader, whether or not it is up.
func (p *Placement) Leads(pod string) []string { return listOf(p.leads.Get(pod)) }

// Headless returns the shards without a leader.
func (p *Placement) Headless() []string { return p.headless }

// Pods yields each pod that has a copy of a shard or leads one. A pod that does both is yielded twice.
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

// withChangedShards returns the placement after some shards have changed. changed yields each such shard's old and new row.
// If now is nil, the shards are unknown and the result is nil.
func (p *Placement) withChangedShards(now *Table[Shard], changed iter.Seq2[string, [2]*Shard]) *Placement {
	if now == nil {
		return nil
	}
	if p == nil {
		p = &Placement{}
	}
	holds, leads := shardListEdits{}, shardListEdits{}
	for id, rows := range changed {
		old, row := rows[0], rows[1]
		if old == nil || row == nil || !slices.Equal(old.Replicas, row.Replicas) {
			holds.removeShard(id, replicasOf(old)...)
			holds.addShard(id, replicasOf(row)...)
		}
		if old == nil || row == nil || old.Leader != row.Leader {
			leads.removeShard(id, leaderAsList(old)...)
			leads.addShard(id, leaderAsList(row)...)
		}
	}
	if len(holds)+len(leads) == 0 {
		return p
	}
	next := &Placement{holds: holds.applyToTable(p.holds), headless: p.headless}
	if nobody := leads[""]; nobody != nil {
		next.headless = nobody.applyToList(p.headless)
		delete(leads, "")
	}
	next.leads = leads.applyToTable(p.leads)
	return next
}

// replicasOf returns the shard's replicas, or nil for a shard that does not exist.
func replicasOf(s *Shard) []string {
	if s == nil {
		return nil
	}
	return s.Replicas
}

// leaderAsList returns a list with the shard's leader, which is "" if it has none. It returns nil for a shard that does not exist.
func leaderAsList(s *Shard) []string {
	if s == nil {
		return nil
	}
	return []string{s.Leader}
}

// shardListEdits collects, by pod, the shards to remove from its list and to add to it.
type shardListEdits map[string]*shardListEdit

// shardListEdit is the change to one pod's list of shards.
type shardListEdit struct {
	gone  map[string]bool
	added []string
}

func (m shardListEdits) forPod(pod string) *shardListEdit {
	if m[pod] == nil {
		m[pod] = &shardListEdit{}
	}
	return m[pod]
}

func (m shardListEdits) removeShard(id string, pods ...string) {
	for _, pod := range pods {
		change := m.forPod(pod)
		if change.gone == nil {
			change.gone = map[string]bool{}
		}
		change.gone[id] = true
	}
}

func (m shardListEdits) addShard(id string, pods ...string) {
	for _, pod := range pods {
		change := m.forPod(pod)
		change.added = append(change.added, id)
	}
}

// applyToTable returns the table with each pod's list edited. A pod whose list becomes empty is removed.
func (m shardListEdits) applyToTable(table *Table[[]string]) *Table[[]string] {
	e := editTable(table)
	for pod, change := range m {
		list := change.applyToList(listOf(e.getRow(pod)))
		if len(list) > 0 {
			e.setRow(pod, &list)
		} else {
			e.setRow(pod, nil)
		}
	}
	return e.buildTable()
}

// applyToList returns an edited copy of the list, sorted and without duplicates.
func (m *shardListEdit) applyToList(list []string) []string {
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
