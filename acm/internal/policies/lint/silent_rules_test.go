package lint_test

import (
	"testing"

	"assent.dev/assent/acm/internal/policies/gate/gatetest"
)

func TestSilentRules(t *testing.T) {
	const today = "time.weekday(input.now * 1000000000)"
	requireWarningsByLine(t, "etcd", "{}", "", map[string]conditionCase{
		"a misspelled key of the input": {`object.get(input.target, "goesDown", false)`, `input.target has no "goesDown"; did you mean "goes_down"?`},
		"a key of the input":            {`object.get(input.target, "goes_down", false)`, ""},
		"a key that the team chooses":   {`object.get(input.in_flight, "db-1", false)`, ""},
		"a weekday in lower case":       {today + ` == "monday"`, `time.weekday is never "monday"; did you mean "Monday"?`},
		"a short weekday in a set":      {today + ` in {"Saturday", "Sun"}`, `time.weekday is never "Sun"`},
		"a weekday in a variable":       {"day := " + today + `; day in {"Fri"}`, `time.weekday is never "Fri"`},
		"a weekday":                     {today + ` in {"Saturday", "Sunday"}`, ""},
	})

	const prints = `defer contains {"code": "team.backup", "message": sprintf("%v waits", [input.operation.revision_to])} if `
	for name, c := range map[string]struct{ rego, warning string }{
		"allow":                        {"allow if input.target.is_leader", "it has no rule deny, defer or warn"},
		"a role with a default":        {`defer contains {"code": "team.no", "message": "m"} if object.get(input.target, ["member", "role"], "") in {"", "primary"}`, `is never "primary"`},
		"allow as a helper":            {"allow if input.target.is_leader\n" + `defer contains {"code": "team.no", "message": "m"} if not allow`, ""},
		"a message for updates only":   {prints + "input.target.goes_down == true", "some steps have no input.operation.revision_to"},
		"that message in their rule":   {prints + `input.operation.type == "deployment"`, ""},
		"that message behind a helper": {`updates if input.operation.type == "deployment"` + "\n" + prints + "updates", ""},
	} {
		t.Run(name, func(t *testing.T) {
			gatetest.RequireWarning(t, gatetest.LoadOnShipped(t, "etcd", "{}", c.rego).Bundle.Warnings, c.warning)
		})
	}
}
