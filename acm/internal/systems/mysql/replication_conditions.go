package mysql

import (
	"fmt"
	"slices"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// The conditions of a replica, from the sections "Troubleshooting Replication" and "Replica Errors During Replication" of MySQL's manual.
// They pass on only the number of an error. Its text may quote rows and passwords.
var (
	catchingUp = facts.Condition{Name: "catching_up", Message: "is catching up with its source", Ends: facts.EndsByItself}

	replicationStopped = facts.Condition{
		Name: "replication_stopped", Message: "has stopped replicating", Ends: facts.EndsWithCommand,
		Repair: "start its replication, unless somebody has stopped it on purpose; see " + manual + "start-replica.html",
	}
	// Skipping the transaction would hide that rows are missing.
	needsRebuild = facts.Condition{
		Name: "needs_rebuild", Message: "has stopped replicating, and lacks data that its source has", Ends: facts.EndsWithCommand,
		Repair: "give it a new copy of the primary's data", CopyCounts: new(false),
	}
	// The replica may have data that its source lacks, so no command is known to be safe.
	replicationError = facts.Condition{
		Name: "replication_error", Message: "has stopped replicating", Ends: facts.EndsWithCommand,
		Repair: "read the error in SHOW REPLICA STATUS, remove its cause, and start its replication; see " + manual + "start-replica.html", CopyCounts: new(false),
	}
	loginRefused = facts.Condition{
		Name: "login_refused", Message: "cannot log in to its source", Ends: facts.EndsWithCommand,
		Repair: "correct the replication user on the source, or its login on the replica", CopyCounts: new(false),
	}
	logRefused = facts.Condition{
		Name: "log_refused", Message: "requests a binary log that its source does not have", Ends: facts.EndsWithCommand,
		Repair: "find out which of the two has all data, and copy it to the other one",
	}
)

// Error numbers, from MySQL's "Error Message Reference". MariaDB has the same ones below 1900, and for its client.
var (
	// missingData has what a replica lacks if it stops with that error.
	missingData = map[int64]string{1032: "a row", 1049: "a database", 1051: "a table", 1054: "a column", 1146: "a table"}
	// passingErrors are a lock wait timeout, a deadlock, and an interrupted query.
	passingErrors = []int64{1205, 1213, 1317}
	// networkErrors are those of a source that cannot be reached, or that has no free connection.
	networkErrors = []int64{1040, 1053, 1158, 1159, 1160, 1161, 2002, 2003, 2005, 2006, 2013}
	// loginErrors are a denied access, a host that is blocked or not allowed, an expired password, and a login that needs TLS.
	loginErrors = []int64{1045, 1129, 1130, 1698, 1862, 2061, 3159}
	// diskErrors are a full disk and a full table.
	diskErrors = []int64{1021, 1114}
)

// conditionFinder names the conditions of one application's members.
type conditionFinder struct {
	// lags are those of the previous collection, by pod.
	lags map[string]float64
}

// setConditions gives each pod's member its most important condition.
func (c *conditionFinder) setConditions(members map[string]*facts.Member, answers map[string]ask.Answer[client.Replication]) {
	hasPrimary := false
	for _, m := range members {
		hasPrimary = hasPrimary || m.Role == facts.RoleLeader
	}
	lags := map[string]float64{}
	for pod, a := range answers {
		m := members[pod]
		if a.Value == nil {
			m.Condition = client.ConditionOfFailure(a.Failure)
			continue
		}
		m.Condition = conditionOfServer(a.Value, m, hasPrimary)
		if m.Condition == nil && m.Lag != nil && !*m.CaughtUp {
			lags[pod] = *m.Lag
			if *m.Lag < c.lags[pod] {
				m.Condition = catchingUp.With("")
			}
		}
	}
	c.lags = lags
}

// conditionOfServer returns the condition that a server's own answer shows, or nil. Without a single primary no command is known
// to be safe: a stopped replica may be the next primary.
func conditionOfServer(r *client.Replication, m *facts.Member, hasPrimary bool) *facts.Condition {
	uuid := r.Variables["server_uuid"]
	if m.Role == facts.RoleFollower {
		row := r.Sources[0]
		if slices.Contains(logRefusals, row["last_io_errno"]) {
			return logRefused.With("error " + row["last_io_errno"])
		}
		if c := conditionOfThreads(row, uuid); c != nil && hasPrimary {
			return c
		}
	}
	if r.Variables["offline_mode"] == "ON" {
		return client.OfflineMode.With("")
	}
	return nil
}

// conditionOfThreads returns the condition in a row of SHOW REPLICA STATUS, or nil if the replica runs or still tries to connect.
func conditionOfThreads(row client.Row, uuid string) *facts.Condition {
	ioError, sqlError := intOrZero(row["last_io_errno"]), intOrZero(row["last_sql_errno"])
	ioStopped, sqlStopped := row["replica_io_running"] == "No", row["replica_sql_running"] == "No"
	if !sqlStopped {
		sqlError = 0
	}
	if row["replica_io_running"] == "Yes" {
		ioError = 0
	}
	ofSQL, ofIO := fmt.Sprintf("error %d in its SQL thread", sqlError), fmt.Sprintf("error %d in its I/O thread", ioError)
	needsStart := client.WithSQL(replicationStopped, uuid, "START REPLICA")
	switch {
	case missingData[sqlError] != "":
		return needsRebuild.With(fmt.Sprintf("error %d, %s is missing", sqlError, missingData[sqlError]))
	case slices.Contains(diskErrors, sqlError):
		return client.DiskFails.With(ofSQL)
	case slices.Contains(passingErrors, sqlError):
		return needsStart.With(ofSQL)
	case sqlError != 0:
		return replicationError.With(ofSQL)
	case slices.Contains(loginErrors, ioError):
		return loginRefused.With(ofIO)
	case ioStopped && slices.Contains(networkErrors, ioError): // it has used up SOURCE_RETRY_COUNT
		return needsStart.With(ofIO)
	case ioStopped && ioError != 0:
		return replicationError.With(ofIO)
	case ioStopped, sqlStopped:
		return needsStart.With("")
	}
	return nil
}
