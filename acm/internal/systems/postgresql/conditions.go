package postgresql

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
)

// The conditions of a server, from the chapter "Hot Standby" of PostgreSQL's manual and its appendix of error codes.
var (
	recovering = facts.Condition{Name: "recovering", Message: "is starting up, and replays its WAL", Ends: facts.EndsByItself}
	catchingUp = facts.Condition{Name: "catching_up", Message: "is catching up with its primary", Ends: facts.EndsByItself}

	diskFails = facts.Condition{
		Name: "disk_fails", Message: "cannot write to its disk", Ends: facts.EndsWithConfiguration, Repair: "free or enlarge its volume",
	}
	tooManyClients = facts.Condition{
		Name: "too_many_clients", Message: "has no free connection", Ends: facts.EndsWithCommand, Repair: "close idle sessions, or raise max_connections",
	}
	needsRebuild = facts.Condition{
		Name: "needs_rebuild", Message: "must be rebuilt", Ends: facts.EndsWithCommand, Repair: "give it a new base backup of the primary",
	}
	replayPaused = facts.Condition{
		Name: "replay_paused", Message: "has paused its replay of WAL", Ends: facts.EndsWithCommand,
		Repair:  "resume its replay, unless somebody has paused it on purpose; see https://www.postgresql.org/docs/current/functions-admin.html#FUNCTIONS-RECOVERY-CONTROL",
		Command: []string{"psql", "-U", "postgres", "-c", "SELECT pg_wal_replay_resume()"},
	}
	// Resuming would shut this server down ("Administrator's Overview" in that chapter).
	settingTooLow = facts.Condition{
		Name: "setting_too_low", Message: "has stopped replaying WAL", Ends: facts.EndsWithConfiguration,
		Repair: "raise that setting to the value that its log names, and restart it", CopyCounts: new(false),
	}
	// Resuming would promote this server (the documentation of recovery_target_action).
	atRecoveryTarget = facts.Condition{
		Name: "recovery_target", Message: "has paused its replay of WAL, and has a recovery target", Ends: facts.EndsWithConfiguration,
		Repair: "remove the recovery target, and restart it",
	}
)

// stillRecovers matches the errors of a server that will accept connections. One that shuts down, or has hot_standby off, has the same code.
var stillRecovers = regexp.MustCompile(`the database system is (starting up|in recovery mode|not yet accepting connections)`)

// conditionFinder names the conditions of one application's members.
type conditionFinder struct {
	// lags are those of the previous collection, by pod.
	lags map[string]float64
}

// setConditions gives each pod's member its most important condition.
func (c *conditionFinder) setConditions(members map[string]*facts.Member, answers map[string]ask.Answer[state]) {
	var primary *state
	for pod, a := range answers {
		if members[pod].Role == facts.RoleLeader {
			primary = a.Value
		}
	}
	lags := map[string]float64{}
	for pod, a := range answers {
		m := members[pod]
		switch {
		case a.Value == nil:
			m.Condition = conditionOfFailure(a.Failure)
		case m.NeedsRebuild != "":
			m.Condition = needsRebuild.With(m.NeedsRebuild)
		case a.Value.Paused && !a.Value.Delayed:
			m.Condition = conditionOfPause(a.Value, primary)
		case m.Lag != nil && m.CaughtUp != nil && !*m.CaughtUp:
			lags[pod] = *m.Lag
			if *m.Lag < c.lags[pod] {
				m.Condition = catchingUp.With("")
			}
		}
	}
	c.lags = lags
}

// conditionOfFailure returns the condition of a server that has answered with that error, or nil.
func conditionOfFailure(failure string) *facts.Condition {
	switch {
	case facts.NamesDiskError(failure):
		return diskFails.With(failure)
	case facts.HasTooManyClients(failure):
		return tooManyClients.With("")
	case stillRecovers.MatchString(failure):
		return recovering.With("")
	}
	return nil
}

// conditionOfPause returns why a standby's replay is paused. It returns nil if primary is nil: resuming is then not known to be safe.
func conditionOfPause(standby, primary *state) *facts.Condition {
	if standby.HasTarget {
		return atRecoveryTarget.With("")
	}
	if primary == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(primary.Limits)) {
		if own, needed := standby.Limits[name], primary.Limits[name]; own < needed {
			return settingTooLow.With(fmt.Sprintf("its %s is %d, and the primary's is %d", name, own, needed))
		}
	}
	if standby.PausedInRecord {
		return settingTooLow.With("its log names a setting that was higher on the primary for a time")
	}
	return replayPaused.With("")
}
