//go:build systems

package redis

import (
	"net"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/agent"
	"assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/redis/client"
	"assent.dev/assent/acm/internal/systems/redis/redistest"
	"assent.dev/assent/test/harness/wait"
)

// wholeCluster says that three shards have a master and a replica in sync each.
func wholeCluster(f *facts.Facts) bool {
	for _, s := range f.Shards {
		if s.Leader == "" || len(s.InSync) != 2 {
			return false
		}
	}
	return len(f.Shards) == 3 && collecttest.Healthy(f) == 6 && len(raw(f)["not_ok"].([]any)) == 0
}

// led is the shard that a pod leads, with its name; nil when it leads none.
func led(f *facts.Facts, pod string) (string, *facts.Shard) {
	for id, s := range f.Shards {
		if s.Leader == pod {
			return id, s
		}
	}
	return "", nil
}

func TestSixRealServersLiveThroughEverythingThatIsCollected(t *testing.T) {
	c := redistest.NewNodes(t, "127.0.80")
	c.Collector = newClusterCollector()
	c.Join()
	pods := c.Pods(0, 1, 2, 3, 4, 5)
	before := c.Until("all is well", pods, wholeCluster)
	id, shard := led(before, "redis-1")
	require.NotNil(t, shard)
	candidate := shard.Replicas[0]
	if candidate == "redis-1" {
		candidate = shard.Replicas[1]
	}

	t.Run("a replica that is told not to does not take over", func(t *testing.T) {
		replica := client.Secrets{}.Server(net.JoinHostPort(c.Address(c.Index(candidate)), "6379"))
		defer func() { _ = replica.Close() }()
		require.NoError(t, replica.ConfigSet(t.Context(), "cluster-replica-no-failover", "yes").Err())
		f := c.Until("the flag", pods, func(f *facts.Facts) bool { return raw(f)["irreplaceable"] != nil })
		require.Equal(t, []any{"redis-1"}, raw(f)["irreplaceable"])
		require.NoError(t, replica.ConfigSet(t.Context(), "cluster-replica-no-failover", "no").Err())
		c.Until("its end", pods, func(f *facts.Facts) bool { return wholeCluster(f) && raw(f)["irreplaceable"] == nil })
	})

	t.Run("a killed master leads nothing, and its replica takes over", func(t *testing.T) {
		c.Kill(1)
		f := c.Collect(pods)
		require.Empty(t, f.Shards[id].Leader)
		require.Len(t, f.Shards[id].InSync, 2, "its copy is as good as it was")
		f = c.Until("its replica to take over", pods, func(f *facts.Facts) bool { return f.Shards[id].Leader == candidate })
		require.Equal(t, []string{candidate}, f.Shards[id].InSync)
		require.Contains(t, f.Shards[id].Replicas, "redis-1")
		c.Start(1)
		f = c.Until("it to follow", pods, wholeCluster)
		require.Equal(t, candidate, f.Shards[id].Leader)
		require.Equal(t, facts.RoleFollower, f.Members["redis-1"].Role)
	})

	t.Run("a frozen master is nobody's, and never a second one for long", func(t *testing.T) {
		c.Freeze(c.Index(candidate))
		f := c.Until("a master that says nothing", pods, func(f *facts.Facts) bool { return f.Shards[id].Leader == "" })
		require.Nil(t, f.Members[candidate].Healthy, "a time-out is unknown, never false")
		c.Until("the other one to take over", pods, func(f *facts.Facts) bool { return f.Shards[id].Leader == "redis-1" })
		c.Signal(c.Index(candidate), syscall.SIGCONT)
		c.Until("the old one to follow", pods, func(f *facts.Facts) bool {
			require.NotEqual(t, candidate, f.Shards[id].Leader)
			return wholeCluster(f)
		})
	})

	t.Run("a replica that receives a full copy answers, and is not in sync", func(t *testing.T) {
		master := client.Secrets{}.Server(net.JoinHostPort(c.Address(1), "6379"))
		defer func() { _ = master.Close() }()
		const fill = "for i = 1, 2000 do redis.call('SET', '{' .. KEYS[1] .. '}' .. i, i) end return 1"
		key := "a" // in one slot, of whichever shard redis-1 leads
		for master.Eval(t.Context(), fill, []string{key}).Err() != nil {
			key += "a"
		}
		require.NoError(t, master.ConfigSet(t.Context(), "rdb-key-save-delay", "1000").Err())
		c.Kill(c.Index(candidate))
		c.Start(c.Index(candidate))
		f := c.Until("a full copy", pods, func(f *facts.Facts) bool {
			m := f.Members[candidate]
			return m.Healthy != nil && *m.Healthy && m.CaughtUp != nil && !*m.CaughtUp
		})
		require.Equal(t, "redis-1", f.Shards[id].Leader)
		require.False(t, slices.Contains(f.Shards[id].InSync, candidate))
		c.UntilConditions(pods, map[int]string{c.Index(candidate): "copying"})
		require.NoError(t, master.ConfigSet(t.Context(), "rdb-key-save-delay", "0").Err())
		c.Until("the copy to be there", pods, wholeCluster)

		require.NoError(t, master.ConfigSet(t.Context(), "maxmemory", "1").Err())
		c.UntilConditions(pods, map[int]string{1: "out_of_memory"})
		require.NoError(t, master.ConfigSet(t.Context(), "maxmemory", "0").Err())
		c.UntilConditions(pods, nil)
	})

	t.Run("without most masters nobody can take over", func(t *testing.T) {
		f := c.Until("all masters", pods, wholeCluster)
		var masters []int
		for _, s := range f.Shards {
			masters = append(masters, c.Index(s.Leader))
		}
		c.Kill(masters[:2]...)
		f = c.Until("the others to give up", pods, func(f *facts.Facts) bool { return len(raw(f)["not_ok"].([]any)) == 4 })
		require.Contains(t, raw(f), "disagree")
		require.Len(t, f.Shards, 3)
		for _, s := range f.Shards {
			require.Empty(t, s.Leader)
			require.Len(t, s.InSync, 2, "what was there last is what there is")
		}
	})
}

// A master that is back before a failover keeps its node ID, and its replica copies from it without a restart.
func TestRealMasterThatReturnsWithoutItsKeys(t *testing.T) {
	c := redistest.NewNodes(t, "127.0.80", "--appendonly", "no", "--cluster-replica-no-failover", "yes")
	c.Collector = newClusterCollector()
	c.Join()
	pods := c.Pods(0, 1, 2, 3, 4, 5)
	c.Until("all is well", pods, wholeCluster)
	master := client.Secrets{}.Server(net.JoinHostPort(c.Address(1), "6379"))
	defer func() { _ = master.Close() }()
	key := "a" // in a slot of redis-1
	for master.Set(t.Context(), key, make([]byte, 1<<16), 0).Err() != nil {
		key += "a"
	}
	before := c.Until("the key", pods, wholeCluster).Members["redis-1"]

	c.Kill(1)
	c.Start(1)
	after := c.Until("its return", pods, wholeCluster).Members["redis-1"]
	require.Equal(t, facts.RoleLeader, after.Role)
	require.Equal(t, before.DirectoryID, after.DirectoryID)
	require.Positive(t, after.Position)
	require.Less(t, after.Position, before.Position)
}

func TestAServerWithoutClusterSupportSaysSo(t *testing.T) {
	c := redistest.NewNodes(t, "127.0.81", "--cluster-enabled", "no")
	c.Collector = newClusterCollector()
	c.Start(0)
	f := c.Until("an answer", c.Pods(0), func(f *facts.Facts) bool { return collecttest.Healthy(f) == 1 })
	require.Contains(t, f.Members["redis-0"].Unknown["role"], "cluster support disabled")
}

func TestAMasterHandsOverAndLeavesWithoutAnAgent(t *testing.T) {
	c := redistest.NewNodes(t, "127.0.80")
	c.Collector = newClusterCollector()
	c.Join()
	pods := c.Pods(0, 1, 2, 3, 4, 5)
	id, _ := led(c.Until("all is well", pods, wholeCluster), "redis-1")
	act := func(action string) error {
		return collecttest.Remote(pods, action, "redis-1", "{}").Run(t.Context(), ClusterAct)
	}
	require.ErrorContains(t, act(agent.RemoveMember), "has slots still")
	wait.For(t, "the handover, which is repeated until a replica is in sync", func() bool { return act(agent.TransferLeader) == nil })
	c.Until("its replica to lead", pods, func(f *facts.Facts) bool { return wholeCluster(f) && f.Shards[id].Leader != "redis-1" })
	require.NoError(t, act(agent.RemoveMember))
	c.Until("the others to forget it", pods, func(f *facts.Facts) bool { return f.Shards[id] != nil && len(f.Shards[id].Replicas) == 1 })
}
