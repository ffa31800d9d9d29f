package facts

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// told is everything that a store remembers, as a person reads it.
func told(s *Store) []string {
	var out []string
	for _, c := range s.Recent() {
		out = append(out, fmt.Sprintf("%v %s %v", c.At, c.Subject, c.Differences()))
	}
	return out
}

func TestAStoreRemembersWhatChangedLast(t *testing.T) {
	s := NewStore(nil)
	yes, no := true, false
	report := func(at float64, f *Facts) Changes {
		return Changes{At: at, Reports: []Report{{Collector: "etcd", OK: true, AsOf: at, Facts: f}}}
	}
	s.Apply(Changes{At: 1, Pods: map[string]*Pod{"db-1": {Set: "db", Index: 1, Ready: true, ResourceVersion: "1"}}})
	s.Apply(report(2, &Facts{Replace: true, Members: map[string]*Member{"db-1": {Healthy: &yes}}, Election: &Election{Leader: "db-1", Since: 1}}))
	require.Equal(t, []string{
		"1 pod db-1 [new]", "2 member db-1 [new]", "2 election [new]", "2 collector etcd [new]",
	}, told(s))

	s = NewStore(nil)
	s.Apply(Changes{At: 1, Pods: map[string]*Pod{"db-1": {Set: "db", Index: 1, Ready: true, ResourceVersion: "1"}}})
	s.Apply(report(2, &Facts{Replace: true, Members: map[string]*Member{"db-1": {Healthy: &yes}}}))
	known := len(told(s))
	s.Apply(Changes{At: 3, Pods: map[string]*Pod{"db-1": {Set: "db", Index: 1, Ready: true, ResourceVersion: "2"}}})
	s.Apply(report(4, &Facts{Replace: true, Members: map[string]*Member{"db-1": {Healthy: &yes}}}))
	require.Len(t, told(s), known, "nothing that a policy sees has changed")
	s.Apply(Changes{At: 5, Pods: map[string]*Pod{"db-1": {Set: "db", Index: 1, Node: "n1", ResourceVersion: "3"}}})
	s.Apply(report(6, &Facts{Replace: true, Members: map[string]*Member{"db-1": {Healthy: &no}}}))
	s.Apply(Changes{At: 7, Reports: []Report{{Collector: "etcd", Error: "no answer"}}})
	s.Apply(Changes{At: 8, Pods: map[string]*Pod{"db-1": nil}})
	require.Equal(t, []string{
		`5 pod db-1 [node: unknown -> "n1" ready: true -> false]`, "6 member db-1 [healthy: true -> false]",
		`7 collector etcd [error: "" -> "no answer" ok: true -> false]`, "8 pod db-1 [gone]",
	}, told(s)[known:])
}

func TestAStoreRemembersOnlySoMuch(t *testing.T) {
	s := NewStore(nil)
	many := map[string]*Pod{}
	for i := range 1000 {
		many[fmt.Sprintf("db-%d", i)] = &Pod{Set: "db", Index: i}
	}
	s.Apply(Changes{At: 1, Pods: many})
	require.Equal(t, []string{"1 pods [1000 changed at once]"}, told(s))
	for i := range 2 * MaxRecent {
		s.Apply(Changes{At: float64(i), Nodes: map[string]*Node{"n": {Ready: i%2 == 0}}})
	}
	require.Len(t, s.Recent(), MaxRecent)
	require.Equal(t, float64(2*MaxRecent-1), s.Recent()[MaxRecent-1].At, "the newest is last")
}

func TestALargeShardIsOnlyCounted(t *testing.T) {
	for copies, subject := range map[int]string{maxCopies: "shard a", maxCopies + 1: "shards"} {
		s := NewStore(nil)
		shards := map[string]*Shard{"a": {Replicas: make([]string, copies)}}
		s.Apply(Changes{Reports: []Report{{Collector: "x", OK: true, Facts: &Facts{Shards: shards}}}})
		require.Equal(t, subject, s.Recent()[0].Subject)
	}
}
