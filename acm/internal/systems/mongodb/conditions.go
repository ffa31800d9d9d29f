package mongodb

import (
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/election"
	"assent.dev/assent/acm/internal/systems/mongodb/client"
)

// The conditions of a member, from MongoDB's manual: "Replica Set Member States", "Troubleshoot Replica Sets" and "Resync a Member".
// A member votes in each of these states while the others reach it, so its health decides whether its vote counts.
var (
	initialSync = facts.Condition{Name: "initial_sync", Message: "is in its initial sync", Ends: facts.EndsByItself}
	rollingBack = facts.Condition{Name: "rollback", Message: "is rolling back writes that the primary lacks", Ends: facts.EndsByItself}
	recovering  = facts.Condition{Name: "recovering", Message: "is recovering", Ends: facts.EndsByItself}

	tooStale = facts.Condition{
		Name: "needs_rebuild", Message: "is too stale to catch up, since the oplog no longer has what it lacks", Ends: facts.EndsWithCommand,
		Repair: "resync it from an empty volume; see https://www.mongodb.com/docs/manual/tutorial/resync-replica-set-member/", CopyCounts: new(false),
	}
	// The server counts the requests for that mode, and a request to end it takes back only one, whoever has made it.
	inMaintenance = facts.Condition{
		Name: "maintenance", Message: "is in maintenance mode", Ends: facts.EndsWithCommand,
		Repair: "end its maintenance mode, unless somebody still needs it; see https://www.mongodb.com/docs/manual/reference/command/replSetMaintenance/", CopyCounts: new(false),
	}
	// An unlock spoils a backup that is copying the files, and the server cannot say whether one is. So this condition gives no command.
	locked = facts.Condition{
		Name: "locked", Message: "is locked against writes by fsyncLock", Ends: facts.EndsWithCommand,
		Repair: "unlock it with db.fsyncUnlock(), once no backup is copying its files",
	}
	notAMember = facts.Condition{
		Name: "not_a_member", Message: "is no member of the replica set", Ends: facts.EndsWithCommand,
		Repair: "add it to the replica set, or scale it in; see https://www.mongodb.com/docs/manual/tutorial/expand-replica-set/", CopyCounts: new(false),
	}
	cannotJoin = facts.Condition{
		Name: "cannot_join", Message: "has been cut off from the primary for two minutes", Ends: facts.EndsWithConfiguration,
		Repair:     "correct what its log names, such as its host name, the replica set's name, the key file, TLS or a NetworkPolicy",
		CopyCounts: new(false),
	}
	// Without a primary all writes are refused. A restart loses none that a majority has acknowledged: they are in its journal.
	noPrimary = facts.Condition{
		Name: "no_primary", Message: "has seen no primary for two minutes, although most voters run", Ends: facts.EndsWithConfiguration,
		Repair: "correct what its log names, such as the hosts' names, the key file, TLS or a NetworkPolicy",
		Serves: new(false),
	}
)

// setConditions gives each pod's member its most important condition. e is the set's election, and may be nil.
func (s *replicaSet) setConditions(members map[string]*facts.Member, e *facts.Election, outsiders *election.Outsiders, now float64) {
	answered := ask.Values(s.answers)
	lasting := map[string]*facts.Condition{}
	var outside []string
	for pod, m := range answered {
		if c := s.conditionOfOutsider(pod, m, e); c != nil {
			lasting[pod] = c
			outside = append(outside, pod)
		}
	}
	stuck := outsiders.Observe(outside, now)
	for pod, m := range answered {
		members[pod].Condition = s.conditionOfState(pod, m)
		if stuck[pod] && members[pod].Condition == nil {
			members[pod].Condition = lasting[pod]
		}
	}
}

// conditionOfState returns the condition that a member reports itself, or nil.
func (s *replicaSet) conditionOfState(pod string, m *member) *facts.Condition {
	_, isListed := s.configured[pod]
	switch {
	case m.TooStale && s.primary == "": // a resync needs a primary, and the member that it could catch up from may be down
		return nil
	case m.TooStale: // it has put itself into maintenance mode, too
		return tooStale.With("")
	case s.primary != "" && !isListed:
		return notAMember.With("")
	case m.Backup == fsyncLock:
		return locked.With("")
	case m.State == client.Recovering && m.Own().Maintenance > 0:
		return inMaintenance.With("")
	case s.primary == "" || s.best.MemberAt(m.Own().Host).Health != 1: // it has nobody to catch up with
		return nil
	case m.State == client.Recovering:
		return recovering.With("")
	case m.State == client.Rollback:
		return rollingBack.With("")
	case m.State == client.InitialSync:
		return initialSync.With("")
	}
	return nil
}

// conditionOfOutsider returns the condition of a server that does not follow a primary, or nil. For a while, that is part of any start or election.
func (s *replicaSet) conditionOfOutsider(pod string, m *member, e *facts.Election) *facts.Condition {
	c, listed := s.configured[pod]
	if s.primary == "" {
		seesPrimary := slices.ContainsFunc(m.Members, func(other client.Member) bool { return other.State == client.Primary })
		// While most voters are down, they are the cause, and not the members that wait for them.
		if listed && e != nil && e.InProgress && !seesPrimary {
			return noPrimary.With("")
		}
		return nil
	}
	seen := s.best.MemberAt(c.Host)
	if seen.Health != 1 || m.State == client.Removed || m.State == client.New {
		return cannotJoin.With(seen.HeartbeatError)
	}
	return nil
}
