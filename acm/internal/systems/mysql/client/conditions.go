package client

import (
	"strings"

	"assent.dev/assent/acm/internal/model/facts"
)

// The conditions of every server of MySQL and MariaDB, however it replicates.
var (
	tooManyClients = facts.Condition{
		Name: "too_many_clients", Message: "has no free connection", Ends: facts.EndsWithCommand, Repair: "close idle sessions, or raise max_connections",
	}
	// DiskFails is the condition of a server whose error names its disk.
	DiskFails = facts.Condition{
		Name: "disk_fails", Message: "cannot write to its disk", Ends: facts.EndsWithConfiguration, Repair: "free or enlarge its volume",
	}
	// OfflineMode has no command, since failover tools set offline_mode to fence a former primary. For the same reason it does not
	// say that the server serves nobody: a restart would lift that fence.
	OfflineMode = facts.Condition{
		Name: "offline_mode", Message: "is in offline mode, and refuses clients", Ends: facts.EndsWithCommand,
		Repair: "turn offline_mode off, unless it is on for a purpose; see https://dev.mysql.com/doc/refman/8.4/en/server-system-variables.html#sysvar_offline_mode",
	}
)

// LeaveOfflineMode is the statement that ends OfflineMode.
const LeaveOfflineMode = "SET GLOBAL offline_mode = OFF"

// ConditionOfFailure returns the condition of a server that has answered with that error, or nil.
func ConditionOfFailure(failure string) *facts.Condition {
	switch {
	case facts.NamesDiskError(failure):
		return DiskFails.With(failure)
	case facts.HasTooManyClients(failure):
		return tooManyClients.With("")
	case strings.Contains(failure, "Error 3032 "): // ER_SERVER_OFFLINE_MODE, for a user without CONNECTION_ADMIN
		return OfflineMode.With("")
	}
	return nil
}

// WithSQL returns a copy of the condition whose command asks for root's password, and runs the statements. Only MySQL has a
// server_uuid. The images of MariaDB 11 have no binary mysql.
func WithSQL(c facts.Condition, serverUUID, statements string) facts.Condition {
	binary := "mysql"
	if serverUUID == "" {
		binary = "mariadb"
	}
	c.Command = []string{binary, "-u", "root", "-p", "-e", statements}
	return c
}
