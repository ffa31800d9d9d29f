package replicas

import (
	"cmp"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

func member(role facts.Role, healthy, caughtUp bool) *facts.Member {
	return &facts.Member{Role: role, Voter: new(false), Healthy: &healthy, CaughtUp: &caughtUp, Unknown: map[string]string{}}
}

func (l *look) members(p *podless) map[string]*facts.Member {
	members := map[string]*facts.Member{}
	for row := range p.Seen {
		members[row] = member(facts.RoleFollower, false, false)
		members[row].SetUnknown("no pod of the application runs this replica, and it is no longer connected", "lag")
	}
	for row, s := range l.strangers {
		members[row] = l.stranger(s)
	}
	for row, heard := range l.outside {
		members[row] = l.asPrimary(member("", heard, heard))
	}
	for pod, a := range l.silent {
		members[pod] = l.unanswered(pod, a)
	}
	for pod, s := range l.servers {
		if s.Source == nil {
			members[pod] = l.asPrimary(member("", true, true))
		} else {
			members[pod] = l.replica(pod, s)
		}
		members[pod].RequestsPerSecond, members[pod].Connections = s.RequestsPerSecond, s.Connections
		members[pod].Persists, members[pod].DiskError = s.Persists, s.DiskError
	}
	return members
}

// unanswered returns the member of a pod that has not told its state.
func (l *look) unanswered(pod string, a ask.Answer[Server]) *facts.Member {
	m := &facts.Member{Voter: new(false), Unknown: map[string]string{}}
	if pod == l.busy {
		m = l.asPrimary(member("", true, true))
	} else {
		a.Unanswered(m, "role", "lag")
	}
	if a.Errs() {
		m.Error = a.Failure
	}
	return m
}

func (l *look) asPrimary(m *facts.Member) *facts.Member {
	switch {
	case l.led():
		m.Role, m.Lag = facts.RoleLeader, new(0.0)
	case l.primary == "":
		m.SetUnknown("there are several primaries", "role", "lag")
	default:
		m.SetUnknown("no pod of the application runs this primary, and no replica hears it", "role", "lag")
	}
	return m
}

func (l *look) replica(pod string, s *Server) *facts.Member {
	m, why := member(facts.RoleFollower, true, false), ""
	lag, known := l.lagOf(pod, s)
	switch state := s.Source.State; {
	case !l.led():
		// It is not broken. It may have the only data that is left.
		why = "there is no single primary to compare with"
	case state == Copying, l.links[pod].Copying:
		why = "it receives a full copy"
	case state == Cut:
		m.Healthy = new(s.Source.Delayed)
		why = cmp.Or(s.Source.Problem, "it does not receive or apply its source's log")
		m.NeedsRebuild = l.whyRebuild(s.Source)
	case !known:
		why = "its source does not list it, or its position is not in the newest of its source's log"
	default:
		m.Lag, m.CaughtUp = &lag.Amount, new(state == Streaming && lag.CaughtUp)
	}
	if why != "" {
		m.SetUnknown(why, "lag")
	}
	// Nobody waits for it, not even to connect: PostgreSQL does that only once it has replayed what it has on disk.
	if s.Source.Delayed {
		m.Role, m.CaughtUp = facts.RoleObserver, new(true)
	}
	if l.lockedOut(s) {
		m.Role, m.Healthy, m.CaughtUp = facts.RoleObserver, new(true), new(true)
		m.SetUnknown("it has another password, CA or port than the primary, and is no copy until both have the same", "lag")
	}
	return m
}

// whyRebuild returns why a replica that is cut off can never catch up, or "" if that is not known.
func (l *look) whyRebuild(source *Source) string {
	// A silent server may be the replica's source, and may have the log.
	if source.AsksFrom == 0 || len(l.silent) > 0 {
		return ""
	}
	// A primary with another log may have lost its data, and then the replica has the only copy.
	primary := l.servers[l.primary]
	if primary == nil || primary.Log != source.AsksOf || primary.KeptFrom <= source.AsksFrom {
		return ""
	}
	return "the WAL that it requests has already been removed from " + l.primary
}

// lockedOut says whether a replica cannot connect before a rollout has reached the primary too. Waiting for it would never end.
func (l *look) lockedOut(s *Server) bool {
	primary := l.servers[l.primary]
	return primary != nil && s.Source.State == Cut && s.Reached != primary.Reached
}

// lagOf returns false if the replica's lag is unknown.
func (l *look) lagOf(pod string, s *Server) (Lag, bool) {
	if !s.Source.LagInLink {
		bytes, known := l.lag(s)
		return Lag{Amount: bytes, CaughtUp: bytes <= maxLag}, known
	}
	listed := l.links[pod].Lag
	if listed == nil || l.serving(s.Source.Log) == nil {
		return Lag{}, false
	}
	return *listed, true
}

// lag adds up what is missing on the way from the primary. Of a primary without a pod, only what has arrived is known.
func (l *look) lag(s *Server) (float64, bool) {
	sum := 0.0
	for range l.servers {
		source := l.serving(s.Source.Log)
		if source == nil {
			bytes, known := behind([]Position{s.Source.Received}, s.Source.Applied)
			return sum + bytes, known && l.heard()
		}
		bytes, known := behind(source.Ends, s.Source.Applied)
		if !known || !listed(source, s.ID) {
			return 0, false
		}
		if sum, s = sum+bytes, source; s.Source == nil {
			return sum, true
		}
		if s.Source.State != Streaming || s.Source.Delayed {
			break
		}
	}
	return 0, false
}

// listed says that the source knows the replica. A replica notices a dead link only after a time-out.
func listed(source *Server, id string) bool {
	return id == "" || slices.ContainsFunc(source.Links, func(link Link) bool { return link.ID == id })
}

// stranger is what a source says of a replica. It may be delayed on purpose, so it only has to receive.
func (l *look) stranger(s stranger) *facts.Member {
	m := member(facts.RoleFollower, true, !s.Copying)
	if s.Lag != nil {
		m.Lag, m.CaughtUp = &s.Lag.Amount, &s.Lag.CaughtUp
		return m
	}
	if s.Copying || s.Received == nil {
		m.SetUnknown("no pod of the application runs this replica, and its source tells no position", "lag")
		return m
	}
	ends := s.source.Ends
	if s.source.Source != nil {
		ends = []Position{s.source.Source.Received}
	}
	lag, known := behind(ends, *s.Received)
	m.Lag, m.CaughtUp = &lag, new(known && lag <= maxLag)
	return m
}
