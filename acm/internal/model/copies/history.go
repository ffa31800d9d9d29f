package copies

import (
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
)

// leaders is what the healthy leaders of a snapshot have in common.
type leaders struct {
	count int
	// hasRoles is true if some member leads or follows.
	hasRoles bool
	// ids are those of their histories. The map is nil unless each leader reports one.
	ids map[string]bool
}

func (p *Prover) findLeaders() *leaders {
	if p.leaders != nil {
		return p.leaders
	}
	l := &leaders{}
	ids := map[string]bool{}
	allReport := true
	for _, m := range p.snapshot.Members().All() {
		l.hasRoles = l.hasRoles || m.Role == facts.RoleLeader || m.Role == facts.RoleFollower
		if m.Role != facts.RoleLeader || !isTrue(m.Healthy) {
			continue
		}
		l.count++
		allReport = allReport && len(m.History) > 0
		for _, id := range m.History {
			ids[id] = true
		}
	}
	if l.count > 0 && allReport {
		l.ids = ids
	}
	p.leaders = l
	return l
}

// isMissing reports whether the members follow a leader, and none is known.
func (l *leaders) isMissing() bool { return l.hasRoles && l.count == 0 }

// hasOtherHistory reports whether the member is known to share its history with no leader.
func (l *leaders) hasOtherHistory(m *facts.Member) bool {
	return l.ids != nil && len(m.History) > 0 && !slices.ContainsFunc(m.History, func(id string) bool { return l.ids[id] })
}

// continues reports whether two histories have an ID in common. Without IDs, the collector's "caught up" has to say that.
func continues(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(id string) bool { return slices.Contains(b, id) })
}

// historyOf returns the IDs by which the operator notices that the member's volume was emptied. The directory's own ID is the better
// one: an emptied member that rejoins gets the shared history back, but not its shards.
func historyOf(m *facts.Member) []string {
	if m.DirectoryID != "" {
		return []string{m.DirectoryID}
	}
	return m.History
}
