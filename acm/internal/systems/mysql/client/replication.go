package client

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/go-sql-driver/mysql"

	"assent.dev/assent/acm/internal/process/memory"
	"assent.dev/assent/acm/internal/systems/common/bound"
)

// Row has values by the names of columns or variables. Names are in lower case, and in the words of MySQL 8.4.
type Row map[string]string

// Replication is what one server reports about plain replication.
type Replication struct {
	// Variables are settings, and the status of semi-synchronous replication.
	Variables Row `json:"variables"`
	// Sources are the rows of SHOW REPLICA STATUS, Replicas those of SHOW REPLICAS, and Logs the last of SHOW BINARY LOGS.
	Sources  []Row `json:"sources"`
	Replicas []Row `json:"replicas"`
	Logs     []Row `json:"logs"`
	// Transactions is gtid_executed, or MariaDB's gtid_current_pos. No recording has it.
	Transactions string `json:"-"`
	// ReplicaStarts counts START REPLICA since the server has started. No recording has it.
	ReplicaStarts int64 `json:"-"`
}

const (
	// maxLogs is how many files of the binary log are kept. A replica that reads an older one is far behind.
	maxLogs = 16
	// costOfRow is the memory, in bytes, that a Row's map takes.
	costOfRow = 512
)

// modernNames turns the names of MariaDB and of MySQL before 8.0.26 into today's.
var modernNames = strings.NewReplacer("master", "source", "slave", "replica")

// ReadReplication reads the server's variables, its source, its replicas and its newest binary logs.
func ReadReplication(ctx context.Context, db *sql.DB) (r *Replication, err error) {
	r = &Replication{Variables: Row{}}
	for _, query := range []string{
		`SHOW GLOBAL VARIABLES WHERE Variable_name IN ('server_id', 'server_uuid', 'log_bin', 'read_only') OR (Variable_name = 'offline_mode' AND Value = 'ON')
			OR Variable_name LIKE 'rpl_semi_sync_%_enabled' OR Variable_name LIKE 'rpl_semi_sync_%_timeout' OR Variable_name LIKE 'rpl_semi_sync_%_count'`,
		`SHOW GLOBAL STATUS WHERE Variable_name LIKE 'Rpl_semi_sync_%_status'
			OR Variable_name IN ('Com_replica_start', 'Com_slave_start', 'Com_start_slave', 'Com_start_all_slaves')`,
	} {
		rows, err := queryRows(ctx, db, []string{"variable_name", "value"}, query)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			r.addVariable(modernNames.Replace(strings.ToLower(row["variable_name"])), row["value"])
		}
	}
	if r.Variables["server_id"] == "" {
		return nil, errors.New("reports no server_id; is it MySQL or MariaDB?")
	}
	// MariaDB has no UUID, and shows named connections only with ALL. MySQL has the new words since 8.0.22, and only those since 8.4.
	statusQueries := []string{"SHOW ALL SLAVES STATUS"}
	hostQueries := []string{"SHOW SLAVE HOSTS"}
	// SHOW VARIABLES would truncate a long GTID set.
	gtidQuery := "SELECT @@global.gtid_current_pos"
	if r.Variables["server_uuid"] != "" {
		gtidQuery = "SELECT @@global.gtid_executed"
		statusQueries = []string{"SHOW REPLICA STATUS", "SHOW SLAVE STATUS"}
		hostQueries = []string{"SHOW REPLICAS", "SHOW SLAVE HOSTS"}
	}
	r.Sources, err = queryRows(ctx, db, []string{
		"source_host", "source_uuid", "source_server_id", "replica_io_running", "replica_sql_running", "last_io_errno", "last_sql_errno", "sql_delay",
		"source_log_file", "read_source_log_pos", "relay_source_log_file", "exec_source_log_pos",
	}, statusQueries...)
	if err != nil {
		return nil, err
	}
	if len(r.Sources) > 1 {
		return nil, fmt.Errorf("replicates from %d sources; only one is supported", len(r.Sources))
	}
	if err := db.QueryRowContext(ctx, gtidQuery).Scan(&r.Transactions); err != nil {
		return nil, err
	}
	if r.Variables["log_bin"] != "ON" { // without a binary log it can have no replicas
		return r, nil
	}
	r.Replicas, err = queryRows(ctx, db, []string{"server_id", "host", "replica_uuid"}, hostQueries...)
	if err != nil {
		return nil, err
	}
	r.Logs, err = queryRows(ctx, db, []string{"log_name", "file_size"}, "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	r.Logs = slices.Clone(r.Logs[max(0, len(r.Logs)-maxLogs):])
	r.addHosts(ctx, db)
	return r, bound.Members(len(r.Replicas))
}

func (r *Replication) addVariable(name, value string) {
	count, err := strconv.ParseInt(value, 10, 64)
	if err == nil && strings.HasPrefix(name, "com_") {
		r.ReplicaStarts += count
	} else {
		r.Variables[name] = value
	}
}

// addHosts fills in where replicas without report_host connect from. MariaDB does that itself. In MySQL a replica stores its
// UUID in a variable of its session. Hosts only name rows, so it is no error if the user may not read them.
func (r *Replication) addHosts(ctx context.Context, db *sql.DB) {
	if !slices.ContainsFunc(r.Replicas, func(row Row) bool { return row["host"] == "" }) {
		return
	}
	sessions, err := queryRows(ctx, db, []string{"uuid", "host"}, `SELECT v.variable_value AS uuid, t.processlist_host AS host
		FROM performance_schema.user_variables_by_thread v JOIN performance_schema.threads t USING (thread_id)
		WHERE v.variable_name IN ('replica_uuid', 'slave_uuid')`)
	if err != nil {
		return
	}
	hosts := map[string]string{}
	for _, s := range sessions {
		hosts[s["uuid"]] = s["host"]
	}
	for _, row := range r.Replicas {
		row["host"] = cmp.Or(row["host"], hosts[row["replica_uuid"]])
	}
}

// queryRows runs the first of the queries whose syntax the server knows, and returns the wanted columns of its rows.
func queryRows(ctx context.Context, db *sql.DB, wanted []string, queries ...string) ([]Row, error) {
	const parseError = 1064
	rows, err := db.QueryContext(ctx, queries[0])
	mysqlErr, isMySQLErr := errors.AsType[*mysql.MySQLError](err)
	if isMySQLErr && mysqlErr.Number == parseError && len(queries) > 1 {
		return queryRows(ctx, db, wanted, queries[1:]...)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }() // rows.Err has the error that matters
	columns, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values := make([]any, len(columns))
	kept := map[string]*sql.NullString{}
	for i, column := range columns {
		value := &sql.NullString{}
		values[i] = value
		kept[modernNames.Replace(strings.ToLower(column))] = value
	}
	maps.DeleteFunc(kept, func(name string, _ *sql.NullString) bool { return !slices.Contains(wanted, name) })
	if len(kept) == 0 {
		return nil, fmt.Errorf("answers without the column %s", wanted[0])
	}
	var all []Row
	for rows.Next() {
		if err := rows.Scan(values...); err != nil {
			return nil, err
		}
		row := Row{}
		for name, value := range kept {
			row[name] = value.String
		}
		if err := cmp.Or(bound.Names(slices.Collect(maps.Values(row))...), memory.AllowanceOf(ctx).Spend(costOfRow)); err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}
