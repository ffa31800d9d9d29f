package rabbitmq

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func FuzzQueue(f *testing.F) {
	f.Add(`{"members":["a"],"online":["a","b"],"members":["b","a"],"online":["b"]}`)
	f.Add(`{"members":null,"online":[1]}`)
	f.Fuzz(func(t *testing.T, text string) {
		var q queue
		if json.Unmarshal([]byte(text), &q) == nil {
			require.Len(t, slices.Compact(slices.Sorted(slices.Values(q.Members))), len(q.Members))
		}
	})
}

func FuzzEntries(f *testing.F) {
	f.Add("a_last_written_index{vhost=\"/\",queue=\"q\"} 5\na_last_written_index 0\na_snapshot_index NaN\n")
	f.Fuzz(func(t *testing.T, text string) {
		if found, err := parseLogIndexes([]byte(text)); err == nil {
			require.LessOrEqual(t, len(found.byQueue)+len(found.unnamed), strings.Count(text, "\n"))
		}
	})
}
