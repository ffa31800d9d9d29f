package elasticsearch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
	ct "assent.dev/assent/acm/internal/systems/common/collecttest"
	"assent.dev/assent/acm/internal/systems/common/election"
)

// newYellowFake has two data nodes. es-0 has the primary of a shard, whose replica is unassigned for the reason.
func newYellowFake(t *testing.T, reason string) *fake {
	f := newFake(t, 2)
	f.is("yellow", 0, 0)
	f.shard("logs/0", 0, -1)
	f.copies["logs/0"][1]["unassigned_info"] = object{"reason": reason}
	return f
}

func TestAddedReplica(t *testing.T) {
	missed := map[string]any{"es-1": 1.0}
	for name, c := range map[string]struct {
		settings object
		want     any
	}{
		"auto_expand_replicas":    {object{"number_of_replicas": "1", "auto_expand_replicas": "0-1"}, missed},
		"settings are not told":   {nil, missed},
		"a person has added it":   {object{"number_of_replicas": "1"}, nil},
		"auto-expansion is ended": {object{"number_of_replicas": "1", "auto_expand_replicas": "false"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newYellowFake(t, "REPLICA_ADDED")
			if c.settings != nil {
				f.more = map[string]object{"/_cluster/state/metadata/logs": {"metadata": object{"indices": object{"logs": object{"settings": object{"index": c.settings}}}}}}
			}
			require.Equal(t, c.want, ct.Raw(f.collect(pods(2)), "missing_copies"))
		})
	}
	t.Run("each node has a copy", func(t *testing.T) {
		f := newFake(t, 2)
		f.shard("logs/0", 0, 1, -1)
		f.copies["logs/0"][2]["unassigned_info"] = object{"reason": "REPLICA_ADDED"}
		var paths []string
		f.asked = func(path string) { paths = append(paths, path) }
		require.Nil(t, ct.Raw(f.collect(pods(2)), "missing_copies"))
		require.NotContains(t, paths, "/_cluster/allocation/explain")
	})
}

func TestRefusedAllocation(t *testing.T) {
	refusal := func(node int, deciders ...string) object {
		var all []object
		for _, name := range deciders {
			all = append(all, object{"decider": name, "decision": "NO"})
		}
		return object{"node_id": id(node), "deciders": all}
	}
	for name, c := range map[string]struct {
		deciders      []string
		details, want string
	}{
		"watermark":            {deciders: []string{"enable", "disk_threshold"}, want: "disk_watermark"},
		"disabled":             {deciders: []string{"enable"}, want: "allocation_disabled"},
		"failed":               {deciders: []string{"max_retry"}, details: "failed shard on node [node1ID]: failed recovery", want: "allocation_failed"},
		"full disk":            {deciders: []string{"max_retry"}, details: "failed shard on node [node1ID]: No space left on device", want: "disk_full"},
		"full disk of another": {deciders: []string{"max_retry"}, details: "failed shard on node [node7ID]: No space left on device", want: "allocation_failed"},
		"another tier":         {deciders: []string{"enable", "data_tier"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newYellowFake(t, "NODE_LEFT")
			f.more = map[string]object{"/_cluster/allocation/explain": {
				"can_allocate": "no", "unassigned_info": object{"details": c.details},
				"node_allocation_decisions": []object{refusal(0, append(c.deciders, "same_shard")...), refusal(1, c.deciders...)},
			}}
			found := ct.Conditions(f.collect(pods(2)))
			require.Equal(t, c.want, found["es-1"])
			require.NotContains(t, found, "es-0")
		})
	}
	t.Run("the cluster's setting is reset only if it refuses", func(t *testing.T) {
		f := newYellowFake(t, "NODE_LEFT")
		for value, hasCommand := range map[string]bool{"primaries": true, "none": true, "all": false} {
			f.more = map[string]object{
				"/_cluster/allocation/explain": {"can_allocate": "no", "node_allocation_decisions": []object{refusal(1, "enable")}},
				"/_cluster/settings":           {enableAllocation: value},
			}
			require.Equal(t, hasCommand, f.collect(pods(2)).Members["es-1"].Condition.Command != nil, value)
		}
	})
	t.Run("the login may not ask why", func(t *testing.T) {
		f := newYellowFake(t, "NODE_LEFT")
		f.says["/_cluster/allocation/explain"] = `{"error": {"type": "security_exception"}}`
		found := f.collect(pods(2))
		require.Empty(t, ct.Conditions(found))
		require.Empty(t, found.Members["es-0"].Unknown)
		require.Equal(t, 2, ct.CaughtUp(found))
	})
}

func TestConditions(t *testing.T) {
	// later returns the conditions once the fake's state has lasted for the time that a node gets to join.
	later := func(t *testing.T, f *fake, pods map[string]*facts.Pod) map[string]string {
		require.Empty(t, ct.Conditions(f.collect(pods)))
		found, err := f.collector.Collect(t.Context(), facts.NewStore(nil).Apply(facts.Changes{Pods: pods}), time.Unix(now, 0).Add(election.JoinTime))
		require.NoError(t, err)
		return ct.Conditions(found)
	}
	t.Run("a node without shards, a move and a new index", func(t *testing.T) {
		f := newFake(t, 3)
		f.shard("logs/0", 0)
		f.moves("logs/0", 1)
		f.shard("new/0", 11)
		f.copies["new/0"][0]["unassigned_info"] = object{"reason": "INDEX_CREATED"}
		require.Empty(t, later(t, f, pods(3)))
		require.Equal(t, 3, ct.CaughtUp(f.collect(pods(3))))
	})
	t.Run("copying", func(t *testing.T) {
		f := newFake(t, 2)
		f.shard("logs/0", 0, 11)
		require.Equal(t, map[string]string{"es-1": "copying"}, ct.Conditions(f.collect(pods(2))))
	})
	t.Run("circuit breaker", func(t *testing.T) {
		f := newFake(t, 3)
		f.odd = 1
		f.says["/_nodes/_local/http"] = `{"error":{"root_cause":[{"type":"circuit_breaking_exception","reason":"[parent] Data too large"}]}}`
		require.Equal(t, map[string]string{"es-1": "circuit_breaker"}, ct.Conditions(f.collect(pods(3))))
	})
	t.Run("one node finds no master", func(t *testing.T) {
		f := newFake(t, 3)
		f.master[2] = -1
		require.Equal(t, map[string]string{"es-2": "no_master"}, later(t, f, pods(3)))
	})
	t.Run("no node finds a master", func(t *testing.T) {
		f := newFake(t, 3)
		f.master = map[int]int{0: -1, 1: -1, 2: -1}
		require.Len(t, later(t, f, pods(3)), 3)
	})
	t.Run("most voters are down", func(t *testing.T) {
		f := newFake(t, 3)
		f.collect(pods(3))
		f.master = map[int]int{0: -1}
		require.Empty(t, later(t, f, pods(3, 1, 2)))
	})
}
