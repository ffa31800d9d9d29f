package httpjson

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/facts"
)

// mapped is what a mapping makes of an answer, as JSON, or its error.
func mapped(t *testing.T, program, answer string) (string, error) {
	t.Helper()
	var m Mapping
	source, err := json.Marshal(program)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(source, &m))
	var says any
	require.NoError(t, json.Unmarshal([]byte(answer), &says))
	value, err := m.applyTo(t.Context(), says, variables{Pod: "db-0"})
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return string(text), nil
}

// MySQL tells no lag (null) once replication is broken.
func TestWhatIsNotToldIsLessThanNothing(t *testing.T) {
	for _, program := range []string{
		`{caught_up: (.lag < 5)}`, `{caught_up: (.lag > 5 | not)}`, `{caught_up: (if .lag >= 5 then false else true end)}`, `[.] | map(select(5 >= .lag)) | length`,
		`def late: .lag > 5; late | not`, `(.lag // null) < 5 and true`, `{"a": {"b": [.lag <= .lag]}}`, `reduce . as $x (true; $x.lag < 5)`, `"\(.lag < 5)"`,
	} {
		for _, answer := range []string{`{}`, `{"lag": null}`} {
			_, err := mapped(t, program, answer)
			require.ErrorContains(t, err, "handle a missing value, as in (.lag != null and .lag < 5)", program)
		}
		_, err := mapped(t, program, `{"lag": 1}`)
		require.NoError(t, err, program)
	}
	_, err := mapped(t, `.free > 100`, `{"free": "7"}`)
	require.ErrorContains(t, err, `"7" > 100 compares string with number`)
}

func TestWhatIsToldIsComparedAsInJQ(t *testing.T) {
	for program, want := range map[string]string{
		`.a < .b`: "true", `.a <= 1`: "true", `.a > .b`: "false", `.b >= 2.5`: "false", `.t < "z"`: "true", `.v >= [3, 1]`: "true",
		`.lag != null and .lag < 5`: "false", `(.lag // 0) < 5`: "true", `(.lag < 5)? // false`: "false", `[.a, .b] | sort | .[0] < .[1]`: "true", `def f: 1; f < .b`: "true",
	} {
		found, err := mapped(t, program, `{"a": 1, "b": 2, "t": "a", "v": [3, 2]}`)
		require.NoError(t, err, program)
		require.Equal(t, want, found, program)
	}
}

func TestAShardThatIsHalfToldLeavesAllUnknown(t *testing.T) {
	for answer, why := range map[string]string{
		`{"a": {"leader": null, "replicas": ["db-0"], "in_sync": ["db-0"], "min_in_sync": 1}}`: "",
		`{"a": {"leader": "db-0", "replicas": ["db-0"], "in_sync": ["db-0"]}}`:                 "min_in_sync: missing or null in the answer",
		`{"a": {"replicas": ["db-0", null], "in_sync": [], "min_in_sync": 1}}`:                 "replicas: missing or null in the answer",
	} {
		url := answering(t, 200, answer)
		c := Kind("")(db, map[string]any{"cluster": map[string]any{"url": url, "shards": "map_values({leader, replicas, in_sync, min_in_sync})"}})
		defer c.Close()
		f := collected(t, c, facts.NewStore(nil).Snapshot(), 1)
		if why == "" {
			require.Len(t, f.Shards, 1)
			continue
		}
		require.Nil(t, f.Shards)
		require.Contains(t, f.Raw.(map[string]any)["unknown"].(map[string]any)["shards"], why)
	}
}

func TestClusterShards(t *testing.T) {
	t.Run("without leader and min_in_sync", func(t *testing.T) {
		url := answering(t, 200, `{"a": {"replicas": ["db-0", "db-1"], "in_sync": ["db-0"]}}`)
		c := Kind("")(db, map[string]any{"cluster": map[string]any{"url": url, "shards": "map_values({replicas, in_sync})"}})
		defer c.Close()
		f := collected(t, c, facts.NewStore(nil).Snapshot(), 1)
		require.Equal(t, map[string]*facts.Shard{"a": {Replicas: []string{"db-0", "db-1"}, InSync: []string{"db-0"}}}, f.Shards)
	})
}
