package match

import "maps"

// MissedSeconds is how long a member without a pod counts as down once its cluster has forgotten it. Clusters forget within
// seconds, and a member that will return cannot be distinguished from one that was removed.
const MissedSeconds = 600

// Podless remembers the members that no pod of the application runs. The zero value has seen none.
type Podless struct {
	// Ours has the keys of members that have a pod, or had one and are still listed. They do not count as down after a scale-in.
	Ours map[string]bool
	// Seen has the other members, by the name of their row in the facts.
	Seen map[string]Sighting
}

// Sighting records when the cluster last listed a member.
type Sighting struct {
	Key string
	At  float64
}

// Begin starts a collection. It forgets the members that have a pod now, and those that were last listed MissedSeconds ago or more.
func (p *Podless) Begin(ours map[string]bool, now float64) {
	p.Ours = ours
	if p.Seen == nil {
		p.Seen = map[string]Sighting{}
	}
	maps.DeleteFunc(p.Seen, func(_ string, s Sighting) bool { return ours[s.Key] || now-s.At >= MissedSeconds })
}

// Has reports whether a row is remembered.
func (p *Podless) Has(row string) bool {
	_, has := p.Seen[row]
	return has
}

// Note remembers a member that is listed now, unless it is new and there are maxRows already.
func (p *Podless) Note(row string, s Sighting, maxRows int) {
	if p.Has(row) || len(p.Seen) < maxRows {
		p.Seen[row] = s
	}
}
