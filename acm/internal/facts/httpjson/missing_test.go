package httpjson

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFieldThatTheAnswerLacksIsUnknown(t *testing.T) {
	answers := map[string]string{"/": `{"state": "ok", "raft": {"synced": false}, "errors": [], "lags": [0, 0, 90]}`}
	serve(t, "127.0.91.1:8090", answers)
	for program, want := range map[string]string{
		`.state == "ok"`:                     "true",
		`.state == "failed"`:                 "false",
		`.raft.synced`:                       "false",
		`all(.errors[]; .level != "bad")`:    "true",
		`.State == "ok"`:                     `no field "State"`,
		`.["State"] == "ok"`:                 `no field "State"`,
		`.State != "failed"`:                 `no field "State"`,
		`.raft.Synced == true`:               `no field "Synced"`,
		`.state == "ok" and .Led == true`:    `no field "Led"`,
		`if .State then true else false end`: `no field "State"`,
		`(.State // "down") == "ok"`:         "false",
		`.lags[] < 30`:                       "several different values",
		`.lags[] < 99`:                       "true",
		`.error == null`:                     "true",
		`if .State == "ok" then {healthy: true} else {healthy: false} end`: `no field "State"`,
		`if .state == "no" then {healthy: true} else {healthy: false} end`: "false",
		`.State as $s | {healthy: ($s == "ok")}`:                           `no field "State"`,
		`. as {State: $s} | {healthy: ($s == "ok")}`:                       `no field "State"`,
		`. as {$State} | {healthy: ($State == "ok")}`:                      `no field "State"`,
		`.Lag as $unused | {healthy: (.state == "no")}`:                    "false",
		`.sealed | not`: "true",
	} {
		t.Run(program, func(t *testing.T) {
			if !strings.Contains(program, "{healthy:") {
				program = "{healthy: (" + program + ")}"
			}
			c := Kind("")(db, settings(t, fmt.Sprintf(`{"pod": {"path": "/", "member": %q}}`, program)))
			defer c.Close()
			m := collected(t, c, pods(map[string]string{"db-0": "127.0.91.1"}), 1).Members["db-0"]
			if m.Healthy != nil {
				require.Equal(t, want, fmt.Sprint(*m.Healthy))
			} else {
				require.Contains(t, m.Unknown["healthy"], want)
			}
		})
	}
}
