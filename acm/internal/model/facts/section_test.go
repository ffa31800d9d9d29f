package facts

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplace(t *testing.T) {
	t.Run("a nil row keeps no old row", func(t *testing.T) {
		store := NewStore(nil)
		replace := func(shards map[string]*Shard) *Snapshot {
			return store.Apply(Changes{Reports: []Report{{Collector: "x", OK: true, Facts: &Facts{Replace: true, Shards: shards}}}})
		}
		replace(map[string]*Shard{"c": {Replicas: []string{"db-0"}}})
		s := replace(map[string]*Shard{"a": nil, "b": {Replicas: []string{"db-0"}}})
		require.Equal(t, []string{"b"}, slices.Sorted(maps.Keys(maps.Collect(s.Shards().All()))))
		require.Equal(t, []string{"b"}, s.Placement().Holds("db-0"))
	})
}
