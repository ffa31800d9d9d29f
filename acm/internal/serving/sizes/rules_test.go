package sizes

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
	"assent.dev/assent/acm/internal/model/facts"
)

func TestZoneRuleFindsTheLastShard(t *testing.T) {
	policy := loadPolicy(t, "kafka", zoneRuleOfManual(t)+zoneRuleOverGroups, generousCPULimit)
	for _, count := range []int{20, 21, 8000} {
		shards := map[string]*facts.Shard{}
		for i := range count - 1 {
			shards[fmt.Sprintf("orders-%04d", i)] = healthyShard(3, 1, 2)
		}
		w := newWorld(6, shards)
		require.Empty(t, w.reasonsFor(t, policy, restart(3)))

		shards["tickets-0"] = healthyShard(3, 1, 4)
		reasons := w.reasonsFor(t, policy, restart(3))
		require.Equal(t, "shard tickets-0 would be left in one zone", reasons["shop.two_zones"], "%d shards", count)
		require.Contains(t, reasons, "shop.zones_of_groups", "%d shards", count)
	}
}

func TestBudgetInPerCentFindsItsShard(t *testing.T) {
	// Half of eight copies may be down, and half of four. The shards with the most copies down, or the fewest left, are within that.
	policy := loadPolicy(t, "kafka", `defer contains r if {
		some r in data.acm.checks.budget.defer with input.options.budget as {"shard": {"max_unavailable": "50%"}}
		contains(r.message, "2 allowed")
	}`, generousCPULimit)
	shards := map[string]*facts.Shard{"tickets-0": healthyShard(3, 4, 5, 9)}
	for i := range 15 {
		shards[fmt.Sprint("wide-", i)] = healthyShard(3, 4, 5, 6, 7, 8, 10, 11)
		shards[fmt.Sprint("single-", i)] = healthyShard(3)
	}
	w := newWorld(12, shards)
	_, messages := w.evaluate(t, policy, []decision.Instance{restart(3), restarting(4), restarting(5), restarting(6)})
	require.Contains(t, messages, "shard tickets-0: 3 of 4 pods would be down, 2 allowed; down or going down: db-4, db-5; and maybe more")
}

func TestBrokerWithoutPVCNeedsACopyOfEachShard(t *testing.T) {
	policy := loadPolicy(t, "kafka", "", generousCPULimit)
	w := newWorld(6, spreadShards(8000, 6))
	w.pods[podName(3)].Ephemeral = true
	require.NotContains(t, w.reasonsFor(t, policy, restart(3)), "guard.not_on_disk")

	w.shards["tickets-0"] = healthyShard(3)
	require.Contains(t, w.reasonsFor(t, policy, restart(3)), "guard.not_on_disk")
}

// The ACM has the classes in its index. For a document of facts, the library computes them.
func TestBothKindsOfPlacementAgree(t *testing.T) {
	policy := loadPolicy(t, "kafka", `warn contains {"code": "test.same", "message": sprintf("%d", [count(indexed)])} if {
		indexed := data.facts.index.placement[input.operation.pod]
		indexed == data.acm.pod.placement
		{class | some class in indexed} == data.acm.pod.computed_classes
	}`, generousCPULimit)
	for seed := range uint64(3) {
		p := randomPlacement(seed)
		p.shards["leaderless-0"] = &facts.Shard{Replicas: []string{podName(p.target)}, InSync: []string{}}
		require.Contains(t, p.reasonsFor(t, policy, restart(p.target)), "test.same", "seed %d", seed)
	}
	require.Equal(t, "1", newWorld(3, spreadShards(1000, 3)).reasonsFor(t, policy, restart(1))["test.same"], "three healthy brokers")
	require.Equal(t, "400", newWorld(60, spreadShards(100_000, 60)).reasonsFor(t, policy, restart(1))["test.same"], "three racks of 20")
}
