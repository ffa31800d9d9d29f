//go:build systems

package mysql

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/replicas/replicastest"
	"assent.dev/assent/acm/internal/systems/mysql/client"
	"assent.dev/assent/test/harness/servers"
)

// flavor is what differs between MySQL and MariaDB.
type flavor struct {
	name string
	// install makes a data directory, and server runs on it.
	install, server []string
	// rights are the ones that doc_replication.go names.
	rights string
	// words turns a statement of MySQL into this server's.
	words *strings.Replacer
	// follow are further options of CHANGE REPLICATION SOURCE.
	follow string
}

func realMySQL(t *testing.T) flavor {
	home, err := servers.Dir("mysql")
	require.NoError(t, err)
	mysqld := append(servers.NotAsRoot(), filepath.Join(home, "bin", "mysqld"), "--no-defaults")
	return flavor{
		name: "mysql", install: slices.Concat(mysqld, []string{"--initialize-insecure", "--skip-log-bin"}),
		server: slices.Concat(mysqld, []string{"--mysqlx=OFF", "--plugin-load-add=semisync_source.so;semisync_replica.so", "--rpl-semi-sync-replica-enabled=ON"}),
		rights: "REPLICATION CLIENT, REPLICATION SLAVE", words: strings.NewReplacer(), follow: ", GET_SOURCE_PUBLIC_KEY = 1, SOURCE_RETRY_COUNT = 86400",
	}
}

func TestRealMySQLReplicationAnswersAsRecorded(t *testing.T) { realMySQL(t).run(t) }

// With GTIDs, a replica streams without an error from a primary that has returned empty.
func TestRealReplicaOfAnEmptiedPrimary(t *testing.T) {
	f := realMySQL(t)
	f.server = append(f.server, "--gtid-mode=ON", "--enforce-gtid-consistency=ON")
	dir := t.TempDir()
	c := f.cluster(t, dir, quotedPassword)
	secrets, _ := ct.Login(t, "assent", replicastest.Password)
	c.Collector = replication(f.name, secrets).Recorder(t)
	session := f.sessions(t, c)
	pods := c.Pods(0, 1)
	streams := func(seen *facts.Facts) bool { return ct.CaughtUp(seen) == 2 && ct.Leader(seen) == "db-0" }

	c.Start(0, 1)
	c.Until("two servers", pods, func(seen *facts.Facts) bool { return ct.Healthy(seen) == 2 })
	session(0, "INSERT INTO app.t (text) VALUES ('only')")
	session(1, f.changeSource(c)+", SOURCE_AUTO_POSITION = 1", "START REPLICA")
	before := c.Until("a replica with the row", pods, func(seen *facts.Facts) bool { return streams(seen) && *seen.Members["db-1"].Lag == 0 })
	require.Empty(t, before.Members["db-1"].Unshared)
	require.Positive(t, before.Members["db-1"].Position)
	require.Equal(t, before.Members["db-0"].Position, before.Members["db-1"].Position)

	c.Kill(0)
	require.NoError(t, os.RemoveAll(filepath.Join(dir, c.Pod(0))))
	c.Start(0)
	after := c.Until("a replica of the empty primary", pods, streams)
	require.Equal(t, "has transactions that its primary db-0 lacks", after.Members["db-1"].Unshared)
	require.NotEqual(t, before.Members["db-0"].DirectoryID, after.Members["db-0"].DirectoryID)
}

// Nothing but the count of START REPLICA shows that the primary has followed another server between two polls.
func TestRealPrimaryThatWasDemoted(t *testing.T) {
	for _, f := range []flavor{realMySQL(t), realMariaDB(t)} {
		t.Run(f.name, func(t *testing.T) {
			c := f.cluster(t, t.TempDir(), quotedPassword)
			secrets, _ := ct.Login(t, "assent", replicastest.Password)
			c.Collector = replication(f.name, secrets).Recorder(t)
			session := f.sessions(t, c)
			leads := func(seen *facts.Facts) bool { return ct.Leader(seen) == "db-0" }

			c.Start(0)
			before := c.Until("a primary", c.Pods(0), leads).Members["db-0"]
			session(0, "INSERT INTO app.t (text) VALUES ('only')")
			require.Equal(t, before.Term, c.Until("a primary that has written", c.Pods(0), leads).Members["db-0"].Term)
			session(0, f.changeSource(c), "START REPLICA", "STOP REPLICA", "RESET REPLICA ALL")
			require.NotEqual(t, before.Term, c.Until("the primary again", c.Pods(0), leads).Members["db-0"].Term)
		})
	}
}

// With GTID_ONLY, a restarted replica has no position until its source writes again.
func TestRealIdleReplicaWithGTIDOnly(t *testing.T) {
	f := realMySQL(t)
	f.server = append(f.server, "--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--relay-log-recovery=ON")
	c := f.cluster(t, t.TempDir(), quotedPassword)
	secrets, _ := ct.Login(t, "assent", replicastest.Password)
	c.Collector = replication(f.name, secrets).Recorder(t)
	session := f.sessions(t, c)
	pods := c.Pods(0, 1)

	c.Start(0, 1)
	c.Until("two servers", pods, func(seen *facts.Facts) bool { return ct.Healthy(seen) == 2 })
	session(0, "INSERT INTO app.t (text) VALUES ('only')")
	session(1, f.changeSource(c)+", SOURCE_AUTO_POSITION = 1, REQUIRE_ROW_FORMAT = 1, GTID_ONLY = 1", "START REPLICA")
	hasAll := func(seen *facts.Facts) bool {
		return ct.CaughtUp(seen) == 2 && ct.Leader(seen) == "db-0" && *seen.Members["db-1"].Lag == 0
	}
	c.Until("a replica with the row", pods, hasAll)

	c.Kill(1)
	c.Start(1)
	c.Until("a restarted replica that has caught up", pods, hasAll)
}

func TestRealMariaDBReplicationAnswersAsRecorded(t *testing.T) { realMariaDB(t).run(t) }

func realMariaDB(t *testing.T) flavor {
	return flavor{
		name: "mariadb", install: append(servers.NotAsRoot(), ct.Need(t, "mariadb-install-db"), "--no-defaults", "--skip-test-db"),
		server: append(servers.NotAsRoot(), ct.Need(t, "/usr/sbin/mariadbd"), "--no-defaults", "--rpl-semi-sync-slave-enabled=ON"),
		rights: "SLAVE MONITOR, BINLOG MONITOR, REPLICATION MASTER ADMIN",
		words:  strings.NewReplacer("REPLICATION SOURCE", "MASTER", "SOURCE_", "MASTER_", "_source_", "_master_"),
	}
}

func (f flavor) cluster(t *testing.T, dir, password string) *ct.Cluster {
	first := fmt.Sprintf(`SET sql_log_bin = 0;
CREATE USER IF NOT EXISTS admin IDENTIFIED BY %[1]s;
GRANT ALL ON *.* TO admin;
CREATE USER IF NOT EXISTS assent IDENTIFIED BY %[1]s;
GRANT %[2]s ON *.* TO assent;
CREATE DATABASE IF NOT EXISTS app;
CREATE TABLE IF NOT EXISTS app.t (id INT AUTO_INCREMENT PRIMARY KEY, text LONGTEXT);
`, password, f.rights)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "first.sql"), []byte(first), 0o600))
	c := &ct.Cluster{T: t, Set: "db", Network: replication(f.name, "").Network}
	c.Command = func(i int) *exec.Cmd {
		data := filepath.Join(dir, c.Pod(i))
		small := []string{"--datadir=" + data, "--innodb-buffer-pool-size=32M"}
		if _, err := os.Stat(data); err != nil {
			out, err := exec.Command(f.install[0], slices.Concat(f.install[1:], small)...).CombinedOutput()
			require.NoError(t, err, "%s", out)
		}
		return exec.Command(f.server[0], slices.Concat(f.server[1:], small, []string{
			"--socket=s", "--skip-name-resolve", "--init-file=" + dir + "/first.sql", "--log-bin=binlog", "--relay-log=relay", "--binlog-format=ROW",
			fmt.Sprint("--server-id=", i+1), "--bind-address=" + c.Address(i),
		})...)
	}
	return c
}

var quotedPassword = "'" + strings.ReplaceAll(replicastest.Password, "'", "''") + "'"

// sessions returns a function that runs statements on a server, and returns the open session.
func (f flavor) sessions(t *testing.T, c *ct.Cluster) func(int, ...string) *sql.Conn {
	_, login := ct.Login(t, "admin", replicastest.Password)
	return func(i int, statements ...string) *sql.Conn {
		db, err := client.Open(c.Address(i)+":3306", login, "")
		require.NoError(t, err)
		conn, err := db.Conn(t.Context())
		require.NoError(t, err)
		t.Cleanup(func() { _, _ = conn.Close(), db.Close() })
		for _, statement := range statements {
			_, err := conn.ExecContext(t.Context(), f.words.Replace(statement))
			require.NoError(t, err, statement)
		}
		return conn
	}
}

// changeSource returns the statement that makes a server follow db-0.
func (f flavor) changeSource(c *ct.Cluster) string {
	return fmt.Sprintf(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '%s', SOURCE_USER = 'admin', SOURCE_PASSWORD = %s,
		SOURCE_CONNECT_RETRY = 1, SOURCE_HEARTBEAT_PERIOD = 0.5%s`, c.Address(0), quotedPassword, f.follow)
}

func (f flavor) run(t *testing.T) {
	dir := t.TempDir()
	c := f.cluster(t, dir, quotedPassword)
	secrets, _ := ct.Login(t, "admin", replicastest.Password)
	session := f.sessions(t, c)
	write := func() { session(0, "INSERT INTO app.t (text) VALUES (REPEAT('x', 2000000))") }
	var locked *sql.Conn
	replicastest.Real[client.Replication]{
		Cluster: c, User: "assent", LoggedIn: func(secrets string) ct.Replay[client.Replication] { return replication(f.name, secrets) },
		Up: func(i int) {
			if i == 1 || i == 2 {
				session(i, f.changeSource(c), "START REPLICA")
			}
			if i == 1 { // MySQL tells a replica's host only to a user who may read performance_schema
				admin := *c
				admin.Collector = replication(f.name, secrets).Recorder(t)
				admin.Until("a replica's host", c.Pods(0), func(seen *facts.Facts) bool { return seen.Members["127.0.0.1"] != nil })
			}
		},
		Write: write,
		Synchronous: func(on bool) {
			session(0, "SET GLOBAL rpl_semi_sync_source_timeout = 3600000", fmt.Sprint("SET GLOBAL rpl_semi_sync_source_enabled = ", on))
		},
		// Both threads say that they run.
		Stall: func(on bool) {
			if on {
				locked = session(2, "LOCK TABLES app.t READ")
				return
			}
			_, err := locked.ExecContext(t.Context(), "UNLOCK TABLES")
			require.NoError(t, err)
		},
		Delay: func(on bool) {
			session(2, "STOP REPLICA", fmt.Sprint("CHANGE REPLICATION SOURCE TO SOURCE_DELAY = ", map[bool]int{true: 3600}[on]), "START REPLICA")
		},
	}.Run(t)

	// The primary takes a write, loses its volume, and begins empty.
	bothCurrent := func(seen *facts.Facts) bool { return ct.CaughtUp(seen) == 2 }
	c.Start(0, 1)
	c.Until("a replica that follows", c.Pods(0, 1), bothCurrent)
	write()
	c.Until("a replica with the write", c.Pods(0, 1), bothCurrent)
	produceConditions(c, session, quotedPassword)
	c.Kill(0)
	require.NoError(t, os.RemoveAll(filepath.Join(dir, c.Pod(0))))
	c.Start(0)
	// MariaDB replicates by GTID, and checks the replica's position only once the primary has a transaction in that domain.
	c.Until("an empty primary", c.Pods(0), func(seen *facts.Facts) bool { return ct.Leader(seen) == "db-0" })
	session(0, "INSERT INTO app.t (text) VALUES ('new')")
	seen := c.Until("a replica with the only data", c.Pods(0, 1), func(seen *facts.Facts) bool {
		primaries, _ := ct.Raw(seen, "primaries").([]any)
		return slices.Contains(primaries, any("former-primary-of-db-1"))
	})
	require.Empty(t, ct.Leader(seen), "without a leader, no pod is scaled in and no PVC is deleted")
	require.True(t, *seen.Members["db-1"].Healthy)
	require.Equal(t, "log_refused", seen.Members["db-1"].Condition.Name)
}

// produceConditions brings the replica db-1 into one condition after the other, and repairs each.
func produceConditions(c *ct.Cluster, session func(int, ...string) *sql.Conn, password string) {
	const unlogged = "SET sql_log_bin = 0"
	pods := c.Pods(0, 1)
	repair := func(statements ...string) {
		session(1, statements...)
		c.Until("a replica without a condition", pods, func(f *facts.Facts) bool { return ct.CaughtUp(f) == 2 && f.Members["db-1"].Condition == nil })
	}

	session(1, "STOP REPLICA")
	repair(awaitCondition(c, pods, "db-1", "replication_stopped"))

	const create = "CREATE TABLE app.other (id INT PRIMARY KEY)"
	session(0, unlogged, create, "SET sql_log_bin = 1", "INSERT INTO app.other VALUES (1)")
	awaitCondition(c, pods, "db-1", "needs_rebuild")
	repair(unlogged, create, "START REPLICA")

	session(1, unlogged, "INSERT INTO app.other VALUES (2)")
	session(0, "INSERT INTO app.other VALUES (2)")
	awaitCondition(c, pods, "db-1", "replication_error")
	repair(unlogged, "DELETE FROM app.other WHERE id = 2", "START REPLICA")

	session(1, "STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = 'wrong'", "START REPLICA")
	awaitCondition(c, pods, "db-1", "login_refused")
	repair("STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = "+password, "START REPLICA")
}
