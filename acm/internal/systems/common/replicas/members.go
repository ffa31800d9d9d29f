package replicas

import (
	"cmp"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

func newMember(role facts.Role, healthy, caughtUp bool) *facts.Member {
	return &facts.Member{Role: role, Voter: new(false), Healthy: &healthy, CaughtUp: &caughtUp, Unknown: map[string]string{}}
}

// buildMembers returns a member for each pod, and for each primary or replica without a pod.
func (l *topology) buildMembers(p *podless) map[string]*facts.Member {
	members := map[string]*facts.Member{}
	for row := range p.Seen { // the next loop overwrites those that are still connected
		members[row] = newMember(facts.RoleFollower, false, false)
		members[row].SetUnknown("no pod of the application runs this replica, and it is no longer connected", "lag")
	}
	for row, s := range l.podlessLinks {
		members[row] = l.podlessMember(s)
	}
	for row, isStreaming := range l.podlessPrimaries {
		members[row] = l.asPrimary(newMember("", isStreaming, isStreaming))
	}
	for pod, a := range l.unanswered {
		members[pod] = l.unansweredMember(pod, a)
	}
	for pod, s := range l.servers {
		if s.Source == nil {
			members[pod] = l.asPrimary(newMember("", true, true))
		} else {
			members[pod] = l.replicaMember(pod, s)
		}
		members[pod].RequestsPerSecond = s.RequestsPerSecond
		members[pod].Connections = s.Connections
		members[pod].Persists = s.Persists
		members[pod].DiskError = s.DiskError
		members[pod].History = s.History
		members[pod].Position = s.Position
		members[pod].Term = s.Term
	}
	return members
}

// unansweredMember returns the member of a pod that has not reported its state.
func (l *topology) unansweredMember(pod string, a ask.Answer[Server]) *facts.Member {
	m := &facts.Member{Voter: new(false), Unknown: map[string]string{}}
	if pod == l.busyPrimary {
		m = l.asPrimary(newMember("", true, true))
	} else {
		a.FillUnanswered(m, "role", "lag")
	}
	if a.EndedInError() {
		m.Error = a.Failure
	}
	return m
}

// asPrimary sets the role and lag of a primary's member, and returns it. Both are unknown unless there is one live primary.
func (l *topology) asPrimary(m *facts.Member) *facts.Member {
	switch {
	case l.hasLivePrimary():
		m.Role = facts.RoleLeader
		m.Lag = new(0.0)
	case l.primary == "":
		m.SetUnknown("there are several primaries", "role", "lag")
	default:
		m.SetUnknown("no pod of the application runs this primary, and no replica streams from it", "role", "lag")
	}
	return m
}

// replicaMember returns the member of a pod that has answered as a replica.
func (l *topology) replicaMember(pod string, s *Server) *facts.Member {
	m := newMember(facts.RoleFollower, true, false)
	why := "" // why the lag is unknown
	lag, known := l.lagOf(pod, s)
	state := s.Source.State
	switch {
	case !l.hasLivePrimary():
		// The replica stays healthy, because it may have the only data that is left.
		why = "there is no single primary to compare with"
	case state == Copying, l.links[pod].Copying:
		why = "it receives a full copy"
	case state == Cut:
		m.Healthy = new(s.Source.Delayed)
		why = cmp.Or(s.Source.Problem, "it does not receive or apply its source's log")
		m.NeedsRebuild = l.whyRebuild(s.Source)
		m.Unshared = l.whyAhead(s.Source)
	case !known:
		why = "its source does not list it, or its position is not in its source's newest log files"
	default:
		m.Lag = &lag.Amount
		m.CaughtUp = new(state == Streaming && lag.CaughtUp && !s.CopyUnsaved)
	}
	if why != "" {
		m.SetUnknown(why, "lag")
	}
	// No step waits for a delayed replica, not even for it to connect: PostgreSQL connects only once it has replayed what it has on disk.
	if s.Source.Delayed {
		m.Role = facts.RoleObserver
		m.CaughtUp = new(true)
	}
	if l.isLockedOut(s) {
		m.Role = facts.RoleObserver
		m.Healthy = new(true)
		m.CaughtUp = new(true)
		m.SetUnknown("it has another password, CA or port than the primary, and is no copy until both have the same", "lag")
	}
	return m
}

// whyRebuild returns why a replica that is cut off can never catch up, or "" if that is not known.
func (l *topology) whyRebuild(source *Source) string {
	// A server that has not answered may be the replica's source, and may have the log.
	if source.RequestedOffset == 0 || len(l.unanswered) > 0 {
		return ""
	}
	// A primary with another log may have lost its data, and then the replica has the only copy.
	primary := l.servers[l.primary]
	if primary == nil || primary.Log != source.RequestedLog || primary.KeptFrom <= source.RequestedOffset {
		return ""
	}
	return "the WAL that it requests has already been removed from " + l.primary
}

// whyAhead returns a reason if a replica that is cut off is past the end of the primary's log, as after the restore of an old backup.
func (l *topology) whyAhead(source *Source) string {
	primary := l.servers[l.primary]
	if primary == nil || primary.Log != source.RequestedLog || len(primary.Ends) != 1 || source.Applied.Offset <= primary.Ends[0].Offset {
		return ""
	}
	return "has more of the log than its primary " + l.primary
}

// isLockedOut reports whether a replica is cut off and has another password, CA or port than the primary. It cannot connect before
// the rollout has reached the primary too, so waiting for it would never end.
func (l *topology) isLockedOut(s *Server) bool {
	primary := l.servers[l.primary]
	return primary != nil && s.Source.State == Cut && s.ConnectionSettings != primary.ConnectionSettings
}

// lagOf returns a replica's lag, and false if that is unknown.
func (l *topology) lagOf(pod string, s *Server) (Lag, bool) {
	if !s.Source.LagInLink {
		bytes, known := l.bytesBehindPrimary(s)
		return Lag{Amount: bytes, CaughtUp: known && l.keepsUp(bytes, s.Source)}, known
	}
	listed := l.links[pod].Lag
	if listed == nil || l.serverOfLog(s.Source.Log) == nil {
		return Lag{}, false
	}
	return *listed, true
}

// keepsUp reports whether a replica that lacks so many bytes has what the primary had some seconds ago.
// source is the replica's, and nil for a replica without a pod.
func (l *topology) keepsUp(bytes float64, source *Source) bool {
	// The lag of a replica that stands still, or is delayed on purpose, decides nothing. So it is not worth watching.
	lagDecides := source == nil || (source.State == Streaming && !source.Delayed)
	if l.goal == nil || !lagDecides {
		return bytes <= usualLag
	}
	primary := l.servers[l.primary]
	writtenSince, _ := bytesBehind(primary.Ends, l.goal.Position)
	reached := bytes <= writtenSince+primary.Slack || awaitsEndOfRecord(primary, source, l.goal.Position)
	return l.goal.CaughtUp(reached, bytes <= usualLag)
}

// awaitsEndOfRecord reports whether the goal is the end of a page, and the replica has received that page and applied all before it.
func awaitsEndOfRecord(primary *Server, source *Source, goal Position) bool {
	if source == nil || primary.PageSize == 0 || goal.Offset%primary.PageSize != 0 {
		return false
	}
	return source.Received.Offset >= goal.Offset && source.Applied.Offset >= goal.Offset-primary.PageSize
}

// bytesBehindPrimary adds up the lag of each hop from the primary to the replica. It returns false if a hop's lag is unknown.
// If the primary has not answered, the last hop counts only what the replica has received and not applied.
func (l *topology) bytesBehindPrimary(s *Server) (float64, bool) {
	sum := 0.0
	for range l.servers { // only bounds the number of hops, since replicas may form a cycle
		source := l.serverOfLog(s.Source.Log)
		if source == nil {
			bytes, known := bytesBehind([]Position{s.Source.Received}, s.Source.Applied)
			return sum + bytes, known && l.primarySeenOnlyByReplica()
		}
		bytes, known := bytesBehind(source.Ends, s.Source.Applied)
		if s.Source.HasAll != nil {
			bytes = 0
			known = s.Source.HasAll(source.Transactions)
		}
		if !known || !sourceListsReplica(source, s.ID) {
			return 0, false
		}
		sum += bytes
		s = source
		if s.Source == nil {
			return sum, true
		}
		if s.Source.State != Streaming || s.Source.Delayed {
			break
		}
	}
	return 0, false
}

// sourceListsReplica reports whether the source has a link with the replica's ID, or the replica has no ID. The replica's own
// state is not enough, because it notices a dead link only after a time-out.
func sourceListsReplica(source *Server, id string) bool {
	return id == "" || slices.ContainsFunc(source.Links, func(link Link) bool { return link.ID == id })
}

// podlessMember returns the member of a replica without a pod, from what its source reports. The replica may be delayed on purpose,
// so it is caught up once it has received the log, applied or not. If the source reports neither a lag nor a position,
// the replica counts as caught up unless it receives a full copy.
func (l *topology) podlessMember(s podlessLink) *facts.Member {
	m := newMember(facts.RoleFollower, true, !s.Copying)
	if s.Lag != nil {
		m.Lag = &s.Lag.Amount
		m.CaughtUp = &s.Lag.CaughtUp
		return m
	}
	if s.Copying || s.Received == nil {
		m.SetUnknown("no pod of the application runs this replica, and its source reports no position for it", "lag")
		return m
	}
	ends := s.source.Ends
	if s.source.Source != nil {
		ends = []Position{s.source.Source.Received}
	}
	lag, known := bytesBehind(ends, *s.Received)
	if !known {
		m.CaughtUp = new(false)
		m.SetUnknown("no pod of the application runs this replica, and its position is not in its source's newest log files", "lag")
		return m
	}
	m.Lag = &lag
	m.CaughtUp = new(l.keepsUp(lag, nil))
	return m
}
