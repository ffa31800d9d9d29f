package redis

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	"assent.dev/assent/acm/internal/systems/common/ask"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/redis/client"
)

// The answers are those of real servers and Sentinels: see sentinel_real_test.go. Each process has an entry of its
// own, since any pod may have the master.
var sentinelRecordings = ct.Recordings{Folder: "sentinel", Exact: []string{"Quorum", "MinReplicas", "loading"}}

const ofSentinel = " sentinel"

func recordedFacts(t *testing.T, recording string) *facts.Facts {
	var servers map[string]ask.Answer[client.Server]
	var sentinels map[string]ask.Answer[client.Watch]
	sentinelRecordings.Read(t, recording, &servers)
	sentinelRecordings.Read(t, recording, &sentinels)
	var targets []*target
	for i := range 3 {
		targets = append(targets, &target{
			pod: name(i), server: process[client.Server]{Answer: servers[name(i)]}, sentinel: process[client.Watch]{Answer: sentinels[name(i)+ofSentinel]},
		})
	}
	return factsOf(targets)
}

func TestRecordedAnswersOfSentinels(t *testing.T) {
	t.Run("all follow one master", func(t *testing.T) {
		f := recordedFacts(t, "steady")
		all := []string{"redis-0", "redis-1", "redis-2"}
		require.Equal(t, &facts.Shard{Leader: "redis-0", Replicas: all, InSync: all, MinInSync: 2}, f.Shards["redis"])
		require.Equal(t, []int{3, 3, 3}, []int{ct.Healthy(f), ct.CaughtUp(f), ct.Voters(f)})
		require.Len(t, f.Members["redis-0"].History, 1)
		require.Positive(t, ct.Position(f))
		require.Equal(t, f.Members["redis-0"].History, f.Members["redis-1"].History)
	})
	t.Run("a replica has taken over", func(t *testing.T) {
		f := recordedFacts(t, "taken_over")
		require.Contains(t, []string{"redis-1", "redis-2"}, ct.Leader(f))
		require.Equal(t, []string{"redis-1", "redis-2"}, f.Shards["redis"].InSync)
		require.True(t, ct.IsNot(f.Members["redis-0"].Healthy))
	})
	t.Run("with one Sentinel left nobody leads", func(t *testing.T) {
		f := recordedFacts(t, "sentinels_lost")
		require.Equal(t, &facts.Election{Since: f.Election.Since}, f.Election)
		require.Equal(t, 1, ct.Healthy(f))
	})
}
