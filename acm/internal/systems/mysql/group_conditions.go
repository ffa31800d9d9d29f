package mysql

import (
	"fmt"
	"slices"
	"time"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/lasting"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// The conditions of a group's member, from the sections "Group Replication Server States", "Distributed Recovery", "Handling a Network
// Partition and Loss of Quorum" and "Restarting a Group" of MySQL's manual.
//
// None says that the member serves nobody, because a restart is no cure: a start script may begin a new group on a member that is behind.
var (
	recovering    = facts.Condition{Name: "recovering", Message: "is joining its group, and copies the transactions that it lacks", Ends: facts.EndsByItself}
	recoveryFails = facts.Condition{
		Name: "recovery_fails", Message: "cannot copy transactions from a donor", Ends: facts.EndsWithCommand,
		Repair:     "correct the login of the channel group_replication_recovery, or clone a member if the donors have purged their binary logs",
		CopyCounts: new(false),
	}
	outsideGroup = facts.Condition{
		Name: "outside_group", Message: "is not in its group", Ends: facts.EndsWithCommand,
		Repair:     "let it join the group again; see " + manual + "group-replication-responses-failure-exit.html",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	diverged = facts.Condition{
		Name: "diverged", Message: "cannot join its group, since it has transactions that the primary lacks", Ends: facts.EndsWithCommand,
		Repair:     "save the rows of those transactions, and then clone the primary or rebuild the member",
		CopyCounts: new(false), VoteCounts: new(false),
	}
	noMajority = facts.Condition{
		Name: "no_majority", Message: "cannot reach a majority of its group, so its writes hang", Ends: facts.EndsWithCommand,
		Repair:     "restore the connection to the other members, or force a new membership once you know that they have stopped; see " + manual + "group-replication-network-partitioning.html",
		VoteCounts: new(false),
	}
	noGroup = facts.Condition{
		Name: "no_group", Message: "is in no group, and neither is another pod", Ends: facts.EndsWithCommand,
		Repair:     "bootstrap the group on the member that has all transactions, unless the agent does that; see " + manual + "group-replication-restarting-group.html",
		VoteCounts: new(false),
	}
)

const (
	manual = "https://dev.mysql.com/doc/refman/8.4/en/"
	// rejoin also ends the state ERROR, which START alone does not.
	rejoin = "STOP GROUP_REPLICATION; START GROUP_REPLICATION"
	// joinTime is how long a server may be outside the group before that is a condition. Each start begins that way.
	joinTime = 30 * time.Second
)

// setConditions gives each pod's member its most important condition. The timer measures how long servers have been outside the group.
func (g *group) setConditions(members map[string]*facts.Member, timer *lasting.Timer, now time.Time) {
	outside := map[string]string{}
	for pod, s := range g.states {
		if !s.Own().Votes() {
			outside[pod] = s.UUID
		}
	}
	outsideFor := timer.Observe(outside, now)
	for pod, a := range g.answers {
		switch {
		case a.Value == nil:
			members[pod].Condition = client.ConditionOfFailure(a.Failure)
		case a.Value.Own().Votes():
			members[pod].Condition = g.conditionInGroup(a.Value)
		case outsideFor[pod] >= joinTime:
			members[pod].Condition = g.conditionOutsideGroup(a.Value)
		}
	}
}

// conditionInGroup returns the condition of a server that calls itself ONLINE or RECOVERING, or nil.
func (g *group) conditionInGroup(s *client.State) *facts.Condition {
	isRecovering := s.Own().State == client.Recovering
	switch {
	case !s.HasMajority():
		return noMajority.With("")
	case g.isDroppedByPrimary(s): // it has yet to learn that it was expelled
		return nil
	case isRecovering && hasLastingRecoveryError(s):
		return recoveryFails.With(fmt.Sprint("error ", s.RecoveryError))
	case isRecovering:
		return recovering.With("")
	case s.OfflineMode:
		return client.WithSQL(client.OfflineMode, s.UUID, client.LeaveOfflineMode).With("")
	}
	return nil
}

// conditionOutsideGroup returns the condition of a server that is OFFLINE or in the state ERROR. It returns nil unless it is known whether
// a group runs.
func (g *group) conditionOutsideGroup(s *client.State) *facts.Condition {
	primary := g.states[g.primary]
	state := "its state is " + client.Offline
	if s.Own().State == client.Failed {
		state = "its state is " + client.Failed
	}
	switch {
	case primary == nil && g.mayRun():
		return nil
	case primary == nil:
		return noGroup.With("")
	case !primary.Position().Contains(s.Position()):
		return diverged.With("")
	case s.Own().State == client.Failed && hasLastingRecoveryError(s):
		return recoveryFails.With(fmt.Sprint("error ", s.RecoveryError))
	case s.Bootstraps: // START would begin a second group
		return outsideGroup.With("first turn its group_replication_bootstrap_group off")
	}
	return client.WithSQL(outsideGroup, s.UUID, rejoin).With(state)
}

// hasLastingRecoveryError reports whether the server's last connection to a donor has failed for another reason than the network.
func hasLastingRecoveryError(s *client.State) bool {
	return s.RecoveryError != 0 && !slices.Contains(networkErrors, s.RecoveryError)
}

// mayRun reports whether a pod is in a group, or has not answered although its server may run.
func (g *group) mayRun() bool {
	for _, a := range g.answers {
		if a.Failure != "" || (a.Value != nil && a.Value.Own().Votes()) {
			return true
		}
	}
	return false
}
