package facts

import (
	"encoding/json"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatIsNullOrNoNumberIsAbsentAtEveryDepth(t *testing.T) {
	for said, want := range map[string]string{
		`null`:                              `null`,
		`{"count": null, "rows": 0}`:        `{"rows": 0}`,
		`{"a": {"b": {"c": null}}}`:         `{"a": {"b": {}}}`,
		`{"lags": [1, null, 3], "n": 3}`:    `{"n": 3}`,
		`{"lags": [1, [2, null]], "n": 3}`:  `{"n": 3}`,
		`[{"lag": null, "name": "a"}]`:      `[{"name": "a"}]`,
		`{"no": false, "zero": 0, "t": ""}`: `{"no": false, "zero": 0, "t": ""}`,
		`{"none": [], "nothing": {}}`:       `{"none": [], "nothing": {}}`,
	} {
		var raw any
		require.NoError(t, json.Unmarshal([]byte(said), &raw))
		for _, replace := range []bool{true, false} {
			s := NewStore(nil).Apply(Changes{Reports: []Report{{Collector: "x", OK: true, Facts: &Facts{Replace: replace, Raw: raw}}}})
			found, err := json.Marshal(s.Raw()["x"])
			require.NoError(t, err)
			require.JSONEq(t, want, string(found), said)
		}
		read, err := FromJSON([]byte(`{"raw": {"x": ` + said + `}}`))
		require.NoError(t, err)
		found, err := json.Marshal(read.Raw()["x"])
		require.NoError(t, err)
		require.JSONEq(t, want, string(found), said)
	}
	require.Equal(t, map[string]any{"ratio": 0.5}, Known(map[string]any{"lag": math.NaN(), "most": math.Inf(1), "ratio": 0.5}))
}
