package mysql

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/lasting"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// conditionOf returns the name of a member's condition, and the statements of its command. Either may be empty.
func conditionOf(m *facts.Member) (name, statements string) {
	c := cmp.Or(m.Condition, &facts.Condition{})
	if len(c.Command) > 0 {
		statements = c.Command[len(c.Command)-1]
	}
	return c.Name, statements
}

func TestGroupConditions(t *testing.T) {
	leaves := func(state string, more func(answers)) func(answers) {
		return func(a answers) {
			s := a["db-2"].Value
			s.Members, s.Transactions = []client.Member{{UUID: s.UUID, State: state}}, ""
			more(a)
		}
	}
	nothing := func(answers) {}
	fails := func(pod, text string) func(answers) {
		return func(a answers) { a[pod] = ask.Answer[client.State]{Failure: text} }
	}
	for name, c := range map[string]struct {
		recording        string
		change           func(answers)
		lasts            time.Duration
		want, statements string
	}{
		"well":                 {"steady", nothing, time.Hour, "", ""},
		"joins":                {"recovering", nothing, 0, "recovering", ""},
		"its donor restarts":   {"recovering", func(a answers) { a["db-2"].Value.RecoveryError = 2003 }, 0, "recovering", ""},
		"its donor refuses it": {"recovering", func(a answers) { a["db-2"].Value.RecoveryError = 1045 }, 0, "recovery_fails", ""},
		"an old error":         {"steady", func(a answers) { a["db-2"].Value.RecoveryError = 1045 }, 0, "", ""},
		"has just started":     {"steady", leaves(client.Offline, nothing), time.Second, "", ""},
		"stays offline":        {"steady", leaves(client.Offline, nothing), joinTime, "outside_group", rejoin},
		"was expelled":         {"steady", leaves(client.Failed, nothing), joinTime, "outside_group", rejoin},
		"has given up copying": {"steady", leaves(client.Failed, func(a answers) { a["db-2"].Value.RecoveryError = 1045 }), joinTime, "recovery_fails", ""},
		"would begin a group":  {"steady", leaves(client.Offline, func(a answers) { a["db-2"].Value.Bootstraps = true }), joinTime, "outside_group", ""},
		"has own transactions": {"steady", leaves(client.Failed, func(a answers) { a["db-2"].Value.Transactions = "own:1" }), joinTime, "diverged", ""},
		"full outage":          {"outage", nothing, joinTime, "no_group", ""},
		"a pod is unseen":      {"outage", fails("db-0", "no answer"), joinTime, "", ""},
		"offline mode":         {"steady", func(a answers) { a["db-2"].Value.OfflineMode = true }, 0, "offline_mode", client.LeaveOfflineMode},
		"refuses the ACM":      {"steady", fails("db-2", "Error 3032 (HY000): The server is currently in offline mode"), 0, "offline_mode", ""},
		"no connection":        {"steady", fails("db-2", "Error 1040: Too many connections"), 0, "too_many_clients", ""},
		"wrong password":       {"steady", fails("db-2", "Error 1045 (28000): Access denied"), 0, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var g *group
			members := replay.Facts(t, c.recording, func(a answers) { c.change(a); g = newGroup(a) }).Members
			var timer lasting.Timer
			g.setConditions(members, &timer, time.Time{})
			g.setConditions(members, &timer, time.Time{}.Add(c.lasts))
			name, statements := conditionOf(members["db-2"])
			require.Equal(t, []string{c.want, c.statements}, []string{name, statements})
		})
	}
}

func TestReplicaConditions(t *testing.T) {
	const start = "START REPLICA"
	for name, c := range map[string]struct{ io, ioError, sql, sqlError, want, statements string }{
		"runs":               {"Yes", "0", "Yes", "0", "", ""},
		"reconnects":         {"Connecting", "2003", "Yes", "0", "", ""},
		"has given up":       {"No", "2003", "Yes", "0", "replication_stopped", start},
		"stopped by hand":    {"No", "0", "No", "0", "replication_stopped", start},
		"lock wait timeout":  {"Yes", "0", "No", "1205", "replication_stopped", start},
		"lacks a table":      {"Yes", "0", "No", "1146", "needs_rebuild", ""},
		"lacks a row":        {"Yes", "0", "No", "1032", "needs_rebuild", ""},
		"has a row too many": {"Yes", "0", "No", "1062", "replication_error", ""},
		"same server id":     {"No", "13117", "Yes", "0", "replication_error", ""},
		"full table":         {"Yes", "0", "No", "1114", "disk_fails", ""},
		"wrong password":     {"Connecting", "1045", "Yes", "0", "login_refused", ""},
		"refused log":        {"No", "13114", "No", "1146", "log_refused", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := edited(t, "steady", func(a replicationAnswers) {
				row := a["db-2"].Value.Sources[0]
				row["replica_io_running"], row["last_io_errno"], row["replica_sql_running"], row["last_sql_errno"] = c.io, c.ioError, c.sql, c.sqlError
			}).Members["db-2"]
			name, statements := conditionOf(m)
			require.Equal(t, []string{c.want, c.statements}, []string{name, statements})
			require.Empty(t, m.NeedsRebuild, "no error proves that the primary has all of the replica's data")
		})
	}
	stop := func(a replicationAnswers) { a["db-2"].Value.Sources[0]["replica_sql_running"] = "No" }
	for _, recording := range []string{"delayed", "primary_down"} {
		t.Run("nobody is told to start it: "+recording, func(t *testing.T) {
			require.Nil(t, edited(t, recording, stop).Members["db-2"].Condition)
		})
	}
	t.Run("each server has its own client", func(t *testing.T) {
		for _, server := range []string{"mysql", "mariadb"} {
			require.Equal(t, server, replication(server, "").Facts(t, "steady", stop).Members["db-2"].Condition.Command[0])
		}
	})
	t.Run("a primary keeps its fence", func(t *testing.T) {
		name, statements := conditionOf(edited(t, "steady", func(a replicationAnswers) { a["db-0"].Value.Variables["offline_mode"] = "ON" }).Members["db-0"])
		require.Equal(t, []string{"offline_mode", ""}, []string{name, statements})
	})
	t.Run("only a lag that shrinks is progress", func(t *testing.T) {
		finder := &conditionFinder{}
		var progress []bool
		for _, lag := range []float64{900, 900, 1000, 800} {
			m := &facts.Member{Lag: &lag, CaughtUp: new(false)}
			finder.setConditions(map[string]*facts.Member{"db-1": m}, replicationAnswers{"db-1": {Value: &client.Replication{}}})
			progress = append(progress, m.Condition != nil)
		}
		require.Equal(t, []bool{false, false, false, true}, progress)
	})
}
