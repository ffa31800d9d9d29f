package client

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExcluded(t *testing.T) {
	for reply, want := range map[string][]string{
		`{}`:                                    nil,
		`{"persistent": {KEY: "es-1, es-2*,"}}`: {"es-1", "es-2*"},
		`{"persistent": {KEY: ["es-1", "es-2,es-3"]}}`:                {"es-1", "es-2", "es-3"},
		`{"persistent": {KEY: "es-1"}, "transient": {KEY: ["es-2"]}}`: {"es-2"},
		`{"persistent": {KEY: "es-1"}, "transient": {KEY: ""}}`:       nil,
	} {
		var s Settings
		require.NoError(t, json.Unmarshal([]byte(strings.ReplaceAll(reply, "KEY", `"`+ExcludeByName+`"`)), &s))
		require.ElementsMatch(t, want, s.Excluded(), reply)
	}
}
