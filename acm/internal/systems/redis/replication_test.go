package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	bt "assent.dev/assent/acm/internal/systems/common/bound/boundtest"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/replicas/replicastest"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// The answers in testdata are those of real servers: see replication_real_test.go.
func replication(secrets string) ct.Replay[client.Replication] {
	return ct.Replay[client.Replication]{Kind: ReplicationKind(secrets), Network: "127.0.143", Recordings: ct.Recordings{Folder: "replication"}}
}

func valkey(secrets string) ct.Replay[client.Replication] {
	replay := replication(secrets)
	replay.Folder = "valkey"
	return replay
}

func TestTheFactsThatTheBundleForReplicationEvaluates(t *testing.T) {
	replication("").ForBundle(t, "redis-replication", replicastest.Ready)
}

func TestRecordedReplication(t *testing.T) {
	replicastest.Replayed(t, replication(""), "delayed")
	replicastest.Replayed(t, valkey(""), "delayed")
	require.Equal(t, false, ct.Raw(replication("").Facts(t, "steady", nil), "volatile"))
	require.Equal(t, true, ct.Raw(replication("").Facts(t, "volatile", nil), "volatile"))
}

func TestWithoutCONFIGOnlyTheLogCountsAsDisk(t *testing.T) {
	asked := func(more string) (*client.Replication, error) {
		unknown, info := bt.Answers("-ERR unknown command\r\n"), "role:master\nmaster_replid:a\nmaster_repl_offset:1\n"+more
		c := client.Secrets{}.Server(bt.Serve(t, bt.Steps(unknown, bt.Answers(fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)), unknown)))
		defer c.Close()
		return client.AskReplication(t.Context(), c)
	}
	r, err := asked("aof_enabled:0\nmin_slaves_good_slaves:2")
	require.NoError(t, err)
	require.True(t, r.Volatile)
	require.Equal(t, 2, r.MinReplicas, "writes may need each good replica")
	require.True(t, serverOf(r).NeededIsMax)
	r, err = asked("min_slaves_good_slaves:0")
	require.NoError(t, err)
	require.Equal(t, 1, r.MinReplicas)
	r, err = asked("aof_enabled:1")
	require.NoError(t, err)
	require.False(t, r.Volatile)
	require.Zero(t, r.MinReplicas)
	require.False(t, serverOf(r).NeededIsMax)
	_, err = asked("cluster_enabled:1")
	require.ErrorContains(t, err, "redis_cluster")
	_, err = asked("loading:1")
	require.ErrorContains(t, err, "loading", "a primary that takes no writes yet")
}

// askedWith returns what a primary with these lines in INFO says of itself. It refuses CONFIG.
func askedWith(t *testing.T, lines string) *client.Replication {
	unknown, info := bt.Answers("-ERR unknown command\r\n"), "role:master\nmaster_replid:a\nmaster_repl_offset:1\n"+lines
	c := client.Secrets{}.Server(bt.Serve(t, bt.Steps(unknown, bt.Answers(fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)), unknown)))
	defer c.Close()
	r, err := client.AskReplication(t.Context(), c)
	require.NoError(t, err)
	return r
}

func TestAFailedWriteToDiskIsADiskError(t *testing.T) {
	for lines, field := range map[string]string{
		"aof_enabled:1\naof_last_write_status:err":                              "aof_last_write_status",
		"aof_enabled:1\naof_last_bgrewrite_status:err\naof_rewrite_scheduled:1": "aof_last_bgrewrite_status",
		"aof_enabled:1\nrdb_last_bgsave_status:err":                             "rdb_last_bgsave_status",
		"aof_enabled:0\nrdb_last_bgsave_status:err":                             "rdb_last_bgsave_status",
	} {
		s := serverOf(askedWith(t, lines))
		require.Equal(t, "INFO says "+field+":err", s.DiskError)
		require.True(t, *s.Persists, "it tries to, although CONFIG does not tell")
		require.Empty(t, serverOf(askedWith(t, strings.ReplaceAll(lines, ":err", ":ok"))).DiskError)
	}
	require.Empty(t, serverOf(askedWith(t, "aof_enabled:1\naof_last_bgrewrite_status:err")).DiskError, "the old log is whole")
}

func TestEachMemberHasAPosition(t *testing.T) {
	require.Positive(t, ct.Position(replication("").Facts(t, "steady", nil)))
}
