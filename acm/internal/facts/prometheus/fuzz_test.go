package prometheus

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"
)

// A value that is told can be written as JSON, whatever the selector and the page.
func FuzzPage(f *testing.F) {
	f.Add(`up{a="b"}`, "up{a=\"b\",c=\"d\"} 1 5\n")
	f.Add("up", "up 1e999\nup +Inf\n")
	f.Fuzz(func(t *testing.T, selector, text string) {
		s, err := seriesOf(selector)
		if err != nil {
			return
		}
		wanted, kept := lineFilterFor(map[string]*series{selector: s}), ""
		for line := range strings.Lines(text) {
			if wanted([]byte(line)) {
				kept += line
			}
		}
		p, err := parseTextFormat(strings.NewReader(kept), model.UTF8Validation)
		if err != nil {
			return
		}
		if number, err := p.selectValue(s, time.Unix(0, 0)); err == nil {
			_, err = json.Marshal(number)
			require.NoError(t, err)
		}
	})
}

func FuzzResult(f *testing.F) {
	f.Add(`[{"metric":{"pod":"db-0"},"value":[1,"0.5"]}]`)
	f.Add(`[{"value":[1,"NaN"]},{"value":null},{"value":[]}]`)
	f.Fuzz(func(t *testing.T, text string) {
		r := &result{}
		r.err = json.Unmarshal([]byte(text), &r.samples)
		raw, err := rawOf(map[string]*result{"a": r})
		require.NoError(t, err)
		_, err = json.Marshal(raw)
		require.NoError(t, err)
	})
}
