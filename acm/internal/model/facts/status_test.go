package facts

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestACollectorThatLearnsNothingIsNotWell(t *testing.T) {
	silent := map[string]string{"healthy": "no answer within 1s"}
	for name, c := range map[string]struct {
		facts Facts
		why   string
	}{
		"its only address answers 500": {Facts{Raw: map[string]any{"unknown": map[string]any{"cluster": "500 Internal Server Error"}}}, "nothing is known: 500 Internal Server Error"},
		"no pod answers":               {Facts{Members: map[string]*Member{"db-0": {Unknown: silent}}, Raw: map[string]any{"members": map[string]any{}}}, "nothing is known: no answer within 1s"},
		"one of two answers":           {Facts{Members: map[string]*Member{"db-0": {Unknown: silent}, "db-1": {Healthy: new(true)}}}, ""},
		"an answer has a part only":    {Facts{Raw: map[string]any{"load": 3.0, "unknown": map[string]any{"members": "no such field"}}}, ""},
		"there are no pods":            {Facts{Members: map[string]*Member{}, Raw: map[string]any{}}, ""},
		"there are no shards":          {Facts{Shards: map[string]*Shard{}, Raw: map[string]any{"unknown": map[string]any{"election": "x"}}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.facts.Replace = true
			s := NewStore(nil).Apply(Changes{At: 1, Reports: []Report{{Collector: "http", OK: true, AsOf: 1, Facts: &c.facts}}})
			well, why := s.Collectors()["http"].Status()
			require.Equal(t, c.why == "", well)
			require.Equal(t, c.why, why)
		})
	}
	failed := &Source{Collector: Collector{Error: "the settings are wrong"}}
	well, why := failed.Status()
	require.False(t, well)
	require.Equal(t, "the settings are wrong", why)
}
