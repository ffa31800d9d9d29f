package facts

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"sync"
)

// Facts is the result of one collection. The store takes ownership of the rows, so the caller must not change them afterwards.
type Facts struct {
	// Replace drops everything that the collector contributed before. Without it, rows are merged in, and a nil row removes one.
	Replace bool
	// Members by pod; a nil map leaves members unknown (Replace) or unchanged.
	Members map[string]*Member
	// Shards by id; a nil map leaves shards unknown (Replace) or unchanged. An empty map with Replace
	// says that there are none.
	Shards map[string]*Shard
	// Election is nil when unknown (Replace) or unchanged.
	Election *Election
	// Raw is decoded JSON. It is nil if there is none (with Replace) or it is unchanged. Nulls in it count as unknown; see Known.
	Raw any
	// WarmingUp is true if a member is behind, and the collector has not watched it long enough to tell whether it keeps up.
	WarmingUp bool
}

// section is everything one collector has contributed. Nil tables are unknown. Immutable.
type section struct {
	members *Table[Member]
	shards  *Table[Shard]
	// placement indexes shards by pod.
	placement *Placement
	election  *Election
	raw       any
	// silent are the members with a SilentSince, sorted.
	silent []string
}

// withFacts returns the section after a collection. Rows that have not changed keep their old pointers. s may be nil.
func (s *section) withFacts(f *Facts) *section {
	next := &section{}
	if s != nil {
		*next = *s
	}
	keepDiskErrors(next.members, f.Members)
	completeConditions(f.Members)
	next.members, _ = applyRows(next.members, f.Members, f.Replace)
	if s == nil || next.members != s.members {
		next.silent = silentIn(next.members)
	}
	var changed map[string][2]*Shard
	next.shards, changed = applyRows(next.shards, f.Shards, f.Replace)
	next.placement = next.placement.withChangedShards(next.shards, maps.All(changed))
	if f.Replace || f.Election != nil {
		next.election = reuseIfEqual(next.election, f.Election)
	}
	if f.Replace || f.Raw != nil {
		next.raw = Known(f.Raw)
	}
	return next
}

func silentIn(members *Table[Member]) (names []string) {
	for name, m := range members.All() {
		if m.SilentSince != 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Silent returns the members that have a SilentSince, sorted.
func (s *Snapshot) Silent() (names []string) {
	for _, c := range s.collectors {
		if c.facts != nil {
			names = append(names, c.facts.silent...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// keepDiskErrors copies the last disk error to each member that could not be read. A time-out does not repair a disk.
func keepDiskErrors(before *Table[Member], members map[string]*Member) {
	for name, m := range members {
		last := before.Get(name)
		if m == nil || last == nil || last.DiskError == "" || m.DiskError != "" {
			continue
		}
		if m.Healthy == nil || m.Error != "" {
			m.DiskError = last.DiskError
		}
	}
}

// applyRows returns the table with the rows applied, and the old and new value of each row that changed.
// With replace, it removes all other rows.
func applyRows[V any](old *Table[V], rows map[string]*V, replace bool) (*Table[V], map[string][2]*V) {
	if rows == nil {
		if replace {
			return nil, nil
		}
		return old, nil
	}
	e := editTable(old)
	changed := map[string][2]*V{}
	put := func(name string, row *V) {
		was := e.getRow(name)
		if reuseIfEqual(was, row) != was {
			e.setRow(name, row)
			changed[name] = [2]*V{was, row}
		}
	}
	wantedRows := 0
	for name, row := range rows {
		put(name, row)
		if row != nil {
			wantedRows++
		}
	}
	if replace && e.buildTable().Len() != wantedRows {
		for name := range old.All() {
			if _, stays := rows[name]; !stays {
				put(name, nil)
			}
		}
	}
	return e.buildTable(), changed
}

// reuseIfEqual returns the old row if both are equal, and otherwise the new one. So an unchanged row keeps its pointer.
func reuseIfEqual[V any](old, row *V) *V {
	if old != nil && row != nil && equalRows(old, row) {
		return old
	}
	return row
}

// equalRows reports whether two rows are equal. It compares shards without reflection, which would take most of the time for so many rows.
func equalRows(old, row any) bool {
	a, ok := old.(*Shard)
	if !ok {
		return reflect.DeepEqual(old, row)
	}
	b, _ := row.(*Shard)
	return a.Leader == b.Leader && a.MinInSync == b.MinInSync && slices.Equal(a.Replicas, b.Replicas) && slices.Equal(a.InSync, b.InSync)
}

// mergeSections sets the snapshot's members, shards, election and raw facts from the sections of all collectors.
// The first collector by name wins. The others fill in a member's unknown fields.
func mergeSections(s *Snapshot) {
	oldShards, oldPlacement := s.shards, s.placement
	joined := false // several collectors report shards
	s.members, s.shards, s.placement, s.election, s.raw = nil, nil, nil, nil, nil
	for _, name := range slices.Sorted(maps.Keys(s.collectors)) {
		f := s.collectors[name].facts
		if f == nil {
			continue
		}
		s.members = joinTables(s.members, f.members, completeMember)
		if s.shards != nil && f.shards != nil {
			joined = true
		}
		if f.shards != nil {
			s.placement = f.placement
		}
		s.shards = joinTables(s.shards, f.shards, func(first, _ *Shard) *Shard { return first })
		s.election = cmp.Or(s.election, f.election)
		if f.raw != nil {
			if s.raw == nil {
				s.raw = map[string]any{}
			}
			s.raw[name] = f.raw
		}
	}
	if joined {
		s.placement = oldPlacement.withChangedShards(s.shards, changedRows(oldShards, s.shards))
	}
	if shards := s.shards; shards != oldShards {
		s.classes = sync.OnceValue(func() *Classes { return groupIntoClasses(shards) })
	}
}

// joinTables returns the rows of both tables. join combines the two rows of a name that is in both.
func joinTables[V any](first, second *Table[V], join func(first, second *V) *V) *Table[V] {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	e := editTable(first)
	for name, row := range second.All() {
		if have := e.getRow(name); have != nil {
			row = join(have, row)
		}
		e.setRow(name, row)
	}
	return e.buildTable()
}

// completeMember returns a copy of the first member, with its unknown fields taken from the second.
func completeMember(first, second *Member) *Member {
	m := *first
	m.Role = cmp.Or(m.Role, second.Role)
	m.Voter = cmp.Or(m.Voter, second.Voter)
	m.Healthy = cmp.Or(m.Healthy, second.Healthy)
	m.CaughtUp = cmp.Or(m.CaughtUp, second.CaughtUp)
	m.Lag = cmp.Or(m.Lag, second.Lag)
	m.RequestsPerSecond = cmp.Or(m.RequestsPerSecond, second.RequestsPerSecond)
	m.Connections = cmp.Or(m.Connections, second.Connections)
	m.Persists = cmp.Or(m.Persists, second.Persists)
	m.DataDir = cmp.Or(m.DataDir, second.DataDir)
	m.Unsaved = m.Unsaved || second.Unsaved
	m.DiskError = cmp.Or(m.DiskError, second.DiskError)
	m.Error = cmp.Or(m.Error, second.Error)
	m.NeedsRebuild = cmp.Or(m.NeedsRebuild, second.NeedsRebuild)
	if len(m.History) == 0 {
		m.History = second.History
		m.Position = cmp.Or(m.Position, second.Position)
	}
	m.DirectoryID = cmp.Or(m.DirectoryID, second.DirectoryID)
	m.Unshared = cmp.Or(m.Unshared, second.Unshared)
	m.Condition = cmp.Or(m.Condition, second.Condition)
	m.SilentSince = max(m.SilentSince, second.SilentSince)
	m.KeepsUp = m.KeepsUp || second.KeepsUp
	m.Term = cmp.Or(m.Term, second.Term)
	m.Unknown = stillUnknown(&m, first.Unknown, second.Unknown)
	return &m
}

// stillUnknown returns the reasons for the fields that the member still lacks. The first collector's reason wins.
func stillUnknown(m *Member, reasons ...map[string]string) map[string]string {
	known := map[string]bool{
		"role": m.Role != "", "voter": m.Voter != nil, "healthy": m.Healthy != nil, "caught_up": m.CaughtUp != nil,
		"lag": m.Lag != nil, "requests_per_second": m.RequestsPerSecond != nil, "connections": m.Connections != nil,
		"persists": m.Persists != nil,
	}
	out := map[string]string{}
	for _, unknown := range slices.Backward(reasons) {
		for field, reason := range unknown {
			if !known[field] {
				out[field] = reason
			}
		}
	}
	return out
}
