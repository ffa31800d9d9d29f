package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	"assent.dev/assent/acm/internal/systems/common/collectorapi"
	"assent.dev/assent/acm/internal/systems/common/replicas"
	"assent.dev/assent/acm/internal/systems/mysql/client"
)

// longestFallback is the longest semi-synchronous time-out, in milliseconds, that counts as a fallback. People who want none
// set a huge number.
const longestFallback = 60_000

// logSlack allows for bytes that a file's size counts, and a replica's position does not: an encrypted log has a header of 512 bytes
// (MySQL's manual, "Encrypting Binary Log Files and Relay Log Files").
const logSlack = 1 << 10

// ReplicationKind returns the constructor of collectors for a primary with replicas. They log in as those of Kind do.
func ReplicationKind(dir string) collectorapi.Kind {
	return func(a decision.ApplicationRef, settings map[string]any) collectorapi.Collector {
		port := collectorapi.Port(settings, defaultPort)
		servers := &client.Servers{Secrets: collectorapi.Credentials(dir, a, settings), Namespace: a.Namespace}
		query := func(ctx context.Context, p *facts.Pod) (*client.Replication, error) {
			return client.Read(ctx, servers, p, ask.Address(p, portAnnotation, port), client.ReadReplication)
		}
		collector := replicas.Collector(query, describeServer, collectorapi.MaxLag(settings), servers.Close)
		collector.Locate = locator(servers, port)
		return replicas.WithConditions(replicas.WithConditions(collector, setCopyFacts), (&conditionFinder{}).setConditions)
	}
}

// describeServer converts a server's answer for package replicas.
func describeServer(r *client.Replication) *replicas.Server {
	v := r.Variables
	s := &replicas.Server{ID: v["server_id"], Log: cmp.Or(v["server_uuid"], v["server_id"]), Slack: logSlack, Transactions: r.Transactions}
	// MySQL has no terms. A primary that has followed another one in between has started its replica threads.
	s.Term = r.ReplicaStarts
	if executed, err := client.ParsePosition(r.Transactions); err == nil {
		s.Position = executed.Count()
	}
	for _, log := range r.Logs {
		s.Ends = append(s.Ends, positionOf(log, "log_name", "file_size"))
	}
	for _, row := range r.Replicas {
		id := row["server_id"]
		s.Links = append(s.Links, replicas.Link{Key: id, ID: id, Name: "server_id=" + id, Host: row["host"]})
	}
	if v["rpl_semi_sync_source_enabled"] == "ON" {
		// MariaDB always waits for one.
		s.Needed = int(min(max(1, intOrZero(v["rpl_semi_sync_source_wait_for_replica_count"])), 1<<16))
		s.FallsBack = intOrZero(v["rpl_semi_sync_source_timeout"]) <= longestFallback
	}
	if len(r.Sources) > 0 && !isPromotedReplica(r) {
		s.Source = sourceOf(r.Sources[0])
		s.Source.Acknowledges = v["rpl_semi_sync_replica_status"] == "ON"
		if s.Source.Applied.File == invalidFile {
			s.Source.HasAll = func(ofSource string) bool { return containsGTIDs(r.Transactions, ofSource) }
		}
	}
	return s
}

// invalidFile is the position of a replica with GTID_ONLY from its restart until it applies a transaction (MySQL's manual, "CHANGE
// REPLICATION SOURCE TO Statement"). That option needs a source with gtid_mode ON, so each transaction has a GTID.
const invalidFile = "INVALID"

func containsGTIDs(set, subset string) bool {
	all, err := client.ParsePosition(set)
	part, partErr := client.ParsePosition(subset)
	return err == nil && partErr == nil && all.Contains(part)
}

// isPromotedReplica reports whether a former replica is now the primary, although it still names a source because nobody has run
// RESET REPLICA ALL.
func isPromotedReplica(r *client.Replication) bool {
	row := r.Sources[0]
	threadsStopped := row["replica_io_running"] == "No" && row["replica_sql_running"] == "No"
	return threadsStopped && r.Variables["read_only"] == "OFF" && len(r.Replicas) > 0
}

// logRefusals are MariaDB's ER_MASTER_FATAL_ERROR_READING_BINLOG, and MySQL's ER_SERVER_SOURCE_FATAL_ERROR_READING_BINLOG.
// The I/O thread stops then, because the source has purged that log, or has lost data that the replica has.
var logRefusals = []string{"1236", "13114"}

// sourceOf converts a row of SHOW REPLICA STATUS. It uses positions, because Seconds_Behind_Source is 0 when all that has arrived is applied,
// however little that is (MySQL's manual, "SHOW REPLICA STATUS Statement").
func sourceOf(row client.Row) *replicas.Source {
	source := &replicas.Source{
		Host: row["source_host"], Log: cmp.Or(row["source_uuid"], row["source_server_id"]), Delayed: intOrZero(row["sql_delay"]) > 0,
		Received: positionOf(row, "source_log_file", "read_source_log_pos"), Applied: positionOf(row, "relay_source_log_file", "exec_source_log_pos"),
	}
	switch {
	case slices.Contains(logRefusals, row["last_io_errno"]):
		source.LogRefused = true
		source.Problem = "its source cannot send the binary log that it requests (Last_IO_Errno " + row["last_io_errno"] + "). " +
			"No restart helps. Find out which of the two has all data"
	case row["replica_io_running"] != "Yes":
		source.Problem = fmt.Sprintf("its I/O thread is not connected to its source (Last_IO_Errno %d)", intOrZero(row["last_io_errno"]))
	case row["replica_sql_running"] == "Yes":
		source.State = replicas.Streaming
	case intOrZero(row["last_sql_errno"]) == 0:
		source.State = replicas.Paused
	default:
		source.Problem = fmt.Sprintf("its SQL thread has stopped with an error (Last_SQL_Errno %d)", intOrZero(row["last_sql_errno"]))
	}
	return source
}

// positionOf returns the position in the row's columns with these names.
func positionOf(row client.Row, file, offset string) replicas.Position {
	return replicas.Position{File: row[file], Offset: intOrZero(row[offset])}
}

func intOrZero(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) //nolint:errcheck // 0 for no number, and the largest for one that is too large
	return n
}
