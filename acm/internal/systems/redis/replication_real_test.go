//go:build systems

package redis

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/replicas/replicastest"
	"assent.dev/assent/acm/internal/systems/redis/client"
	"assent.dev/assent/operator/api/connection"
	installed "assent.dev/assent/test/harness/servers"
)

func realReplication(t *testing.T, program, appendonly string) (c *ct.Cluster, do func(index int, command ...any) any) {
	dir := t.TempDir()
	c = &ct.Cluster{T: t, Set: "db", Network: replication("").Network}
	c.Command = func(i int) *exec.Cmd {
		data := filepath.Join(dir, c.Pod(i))
		require.NoError(t, os.MkdirAll(data, 0o700))
		cmd := exec.Command(program, "--bind", c.Address(i), "--dir", data, "--appendonly", appendonly, "--save", "", "--repl-diskless-sync-delay", "0",
			"--replica-announce-ip", c.Address(i), "--requirepass", replicastest.Password, "--masterauth", replicastest.Password)
		if i == 1 || i == 2 {
			// After a full copy it ignores SIGTERM until it has rewritten its log (server.c, finishShutdown).
			cmd.Args = append(cmd.Args, "--replicaof", c.Address(0), "6379", "--shutdown-on-sigterm", "force")
		}
		return cmd
	}
	_, login := ct.Login(t, "", replicastest.Password)
	return c, func(i int, command ...any) any {
		server := client.Secrets{Folder: login}.Server(c.Address(i) + ":6379")
		defer server.Close()
		reply, err := server.Do(t.Context(), command...).Result()
		require.NoError(t, err)
		return reply
	}
}

func TestRealReplicationAnswersAsRecorded(t *testing.T) {
	t.Run("Redis", func(t *testing.T) { replicate(t, ct.Need(t, "redis-server"), replication) })
	t.Run("Valkey", func(t *testing.T) {
		home, err := installed.Dir("valkey")
		require.NoError(t, err)
		replicate(t, filepath.Join(home, "bin", "valkey-server"), valkey)
	})
}

func replicate(t *testing.T, program string, replay func(secrets string) ct.Replay[client.Replication]) {
	c, do := realReplication(t, program, "yes")
	one := map[bool]int{true: 1}
	replicastest.Real[client.Replication]{
		Cluster: c, LoggedIn: replay,
		Write:       func() { do(0, "SET", "text", strings.Repeat("x", 2_000_000)) },
		Synchronous: func(on bool) { do(0, "CONFIG", "SET", "min-replicas-to-write", one[on]) },
		// While it waits for a full copy, the replica only says that its link is down.
		Stall: func(on bool) {
			do(0, "CONFIG", "SET", "repl-diskless-sync-delay", 3600*one[on])
			if on {
				do(2, "REPLICAOF", "NO", "ONE")
				do(2, "REPLICAOF", c.Address(0), 6379)
			}
		},
	}.Run(t)
}

func TestRealReplicasCopyTheEmptinessOfAPrimaryThatWritesNothing(t *testing.T) {
	c, do := realReplication(t, ct.Need(t, "redis-server"), "no")
	secrets, _ := ct.Login(t, "", replicastest.Password)
	recorder, pods := replication(secrets).Recorder(t), c.Pods(0, 1)
	c.Collector = recorder
	steady := func(f *facts.Facts) bool { return ct.CaughtUp(f) == 2 }
	c.Start(0, 1)
	c.Until("a replica", pods, steady)
	do(0, "SET", "text", strings.Repeat("x", 2_000_000))
	before := c.Until("a copy", pods, steady).Members
	require.Equal(t, before["db-0"].History, before["db-1"].History)
	require.EqualValues(t, 1, do(1, "DBSIZE"))
	recorder.Keep(t, "volatile")
	c.Stop(0)
	f := c.Until("no primary", pods, func(f *facts.Facts) bool { return ct.IsNot(f.Members["db-0"].Healthy) })
	require.Equal(t, true, ct.Raw(f, "volatile"), "it is remembered")
	c.Start(0)
	after := c.Until("the primary again", pods, steady).Members
	require.EqualValues(t, 0, do(1, "DBSIZE"))
	require.NotContains(t, after["db-0"].History, before["db-0"].History[0], "an empty primary has another history")
	require.NotContains(t, after["db-1"].History, before["db-0"].History[0])

	do(1, "REPLICAOF", "NO", "ONE")
	require.Contains(t, c.Collect(pods).Members["db-1"].History, after["db-0"].History[0], "a promoted replica continues its history")
}

func TestRealSettingsThatARestartIgnores(t *testing.T) {
	c, do := realReplication(t, ct.Need(t, "redis-server"), "no")
	secrets, _ := ct.Login(t, "", replicastest.Password)
	c.Collector = replication(secrets).Recorder(t)
	c.Start(0)
	pods := c.Pods(0)
	pods.Pods().Get("db-0").Storage = connection.Storage{Mounts: map[string]connection.VolumeKind{filepath.Dir(t.TempDir()): connection.Lasting}, IgnoresLog: true}
	c.Until("a primary", pods, func(f *facts.Facts) bool { return ct.Leader(f) == "db-0" })
	persists := func(setting ...any) bool {
		do(0, append([]any{"CONFIG", "SET"}, setting...)...)
		return *c.Collect(pods).Members["db-0"].Persists
	}
	require.False(t, persists("appendonly", "yes"), "its arguments turn the log off again")
	require.True(t, persists("save", "3600 1"))
	require.True(t, persists("appendonly", "no"))
	require.False(t, persists("shutdown-on-sigterm", "nosave"))
}
