package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decisionlog"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

// explained has a titled rule that looks at facts through a helper, and denials from the library.
func explained(t *testing.T) string {
	t.Helper()
	return bundletest.Write(t, t.TempDir(), "app", bundletest.Files{
		".manifest": bundletest.Manifest("app"),
		"data.json": `{"apps": {"app": {"busy": ["n-1"], "config": {"checks": {"operations": {"types": ["deployment"]}, "budget": {"set": {"max_unavailable": 1}}, "own": {"a": 1}}}}}}`,
		"policy.rego": `package apps.app

import data.acm

deny contains r if some r in acm.deny

defer contains r if some r in acm.defer

approve if acm.clear

# METADATA
# title: Busy nodes keep their pods
defer contains {"code": "own.node", "message": "a busy node"} if {
	not calm
	input.target.goes_down
}

calm if {
	node := data.facts.pods[input.operation.pod].node
	not node in data.apps.app.busy
}
`,
	})
}

func TestExplainNamesTheRuleAndWhatItLookedAt(t *testing.T) {
	dir := explained(t)
	explain := func(operation string) (int, string) {
		return acm("explain", "--bundle", dir, "--facts", write(t, "facts.json", appFacts), "--operation", write(t, "op.yaml", operation))
	}
	for name, c := range map[string]struct{ operation, want string }{
		"an own rule": {fmt.Sprintf(operations, 1), `defer app-1 deployment/remove

own.node: a busy node
  by app/policy.rego:13 Busy nodes keep their pods
  data.facts.pods["app-1"].node = "n-1"
  data.apps.app.busy = ["n-1"]
  input.target.goes_down = true
  input.operation.pod = "app-1"
`},
		"an approval": {fmt.Sprintf(operations, 0), `approve app-0 deployment/remove

approved by app/policy.rego:9

checks and rules that did not object:
  check budget {"set":{"max_unavailable":1}}
  check operations {"types":["deployment"]}
  rule app/policy.rego:13 Busy nodes keep their pods
`},
		"a rule of the library": {"type: scale-in\npod: app-0\n", `defer app-0 scale-in/remove

operations.not_covered: this policy does not cover scale-in; checks.operations.types lists what it covers
  by policies/checks/operations.rego:39 Types without a policy wait
  input.operation.type = "scale-in"
  input.options.operations.types = ["deployment"]
`},
		"a disabled check": {"type: deployment\npod: app-0\ndisabled: [{name: budget, why: night}]\n", "checks and rules that did not object:\n  check operations"},
		"the ACM":          {"type: deployment\npod: app-0\nin_flight: [{type: deployment, pod: app-1}]\n", "cap.full: "},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := explain(c.operation)
			require.Zero(t, code, out)
			require.Contains(t, out, c.want)
		})
	}
	_, out := explain("type: deployment\npod: app-0\nin_flight: [{type: deployment, pod: app-1}]\n")
	require.Regexp(t, `cap\.full: .*\n  by the ACM itself\n`, out)
}

func TestExplainSaysWhyAFactIsAbsent(t *testing.T) {
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app").With(bundletest.Files{
		"own.rego": "package apps.app\n\n" + `defer contains {"code": "own.sick", "message": "m"} if not input.target.member.healthy`,
	}))
	refused := strings.Replace(appFacts, "{", `{"members": {"app-1": {"unknown": {"healthy": "401 Unauthorized"}}},`, 1)
	_, out := acm("explain", "--bundle", dir, "--facts", write(t, "facts.json", refused), "--operation", write(t, "op.yaml", fmt.Sprintf(operations, 1)))
	require.Contains(t, out, "  input.target.member.healthy is absent: 401 Unauthorized\n")
}

func TestExplainKnowsAllOfAFactsFileHoweverLargeItIs(t *testing.T) {
	large := strings.Replace(appFacts, `"n-1"`, `"`+strings.Repeat("n", decisionlog.MaxFacts)+`"`, 1)
	code, out := acm("explain", "--bundle", explained(t), "--facts", write(t, "facts.json", large), "--operation", write(t, "op.yaml", fmt.Sprintf(operations, 1)))
	require.Zero(t, code, out)
	require.Contains(t, out, "approve app-1 deployment/remove\n")
}

func TestExplainFindsADecisionInALog(t *testing.T) {
	dir := explained(t)
	log := decided(t, dir, nil, asked{appFacts, fmt.Sprintf(operations, 1)})
	id := regexp.MustCompile(`"decision_id":"([^"]+)"`).FindStringSubmatch(log)[1]
	file := write(t, "log", log)
	code, out := acm("explain", "--bundle", dir, "--log", file, "--id", id)
	require.Zero(t, code, out)
	require.True(t, strings.HasPrefix(out, "defer app-1 deployment/remove\n"), out)
	require.Contains(t, out, `data.facts.pods["app-1"].node = "n-1"`)

	code, out = acm("explain", "--bundle", bundletest.Write(t, t.TempDir(), "app", bundletest.Bundle("app")), "--log", file, "--id", id)
	require.Zero(t, code, out)
	require.Regexp(t, `^decided by app-\w+, explained by app-\w+\napprove app-1`, out)

	named := write(t, "log", strings.ReplaceAll(log, id, "0d3f-1")+strings.ReplaceAll(log, id, "0d4a-2"))
	code, out = acm("explain", "--bundle", dir, "--log", named, "--id", "0d3")
	require.Zero(t, code, out)
	require.True(t, strings.HasPrefix(out, "defer app-1 deployment/remove\n"), out)

	old := write(t, "log", strings.ReplaceAll(log, `"facts":`, `"was":`))
	less := write(t, "log", strings.ReplaceAll(log, `"goes_down":true,`, ""))
	foreign := write(t, "log", strings.ReplaceAll(log, `"contract":"v1"`, `"contract":"v2"`))
	cut := write(t, "log", log[:len(log)/2])
	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"no such decision": {[]string{"--log", file, "--id", "x"}, `log has no decision with the id "x"`},
		"two such":         {[]string{"--log", named, "--id", "0d"}, `log has 2 decisions whose id begins with "0d", such as 0d3f-1, 0d4a-2; give a longer prefix`},
		"an empty id":      {[]string{"--log", file, "--id", ""}, `log has no decision with the id ""`},
		"a cut line":       {[]string{"--log", cut, "--id", id}, "among those that can be read; "},
		"another version":  {[]string{"--log", less, "--id", id}, "acm: not known: the recorded request has no input.target.goes_down"},
		"another contract": {[]string{"--log", foreign, "--id", id}, `recorded under policy contract "v2", and this acm knows "v1"`},
		"no id":            {[]string{"--log", file}, "if any flags in the group [log id] are set they must all be set; missing [id]"},
		"nothing":          {nil, "at least one of the flags in the group [facts log] is required"},
		"facts unrecorded": {[]string{"--log", old, "--id", id}, "acm: not known: rules read facts that the record does not hold: /pods/app-1/node"},
	} {
		t.Run(name, func(t *testing.T) {
			code, out := acm(append([]string{"explain", "--bundle", dir}, c.args...)...)
			require.Equal(t, 1, code)
			require.Contains(t, out, c.want)
		})
	}
}

func TestAReasonCannotCommandTheTerminal(t *testing.T) {
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Files{
		".manifest":   bundletest.Manifest("app"),
		"policy.rego": "package apps.app\n\ndeny := set()\n\napprove if data.acm.clear\n\n" + `defer contains {"code": "own.hidden", "message": "a\u001b[2Kb\u009bc"} if input.operation.pod`,
	})
	for _, command := range []string{"explain", "eval"} {
		_, out := acm(command, "--bundle", dir, "--facts", write(t, "facts.json", appFacts), "--operation", write(t, "op.yaml", "{type: deployment, pod: app-0}"))
		require.Contains(t, out, "a [2Kb c", command)
		require.NotContains(t, out, "\x1b", command)
	}
}

func TestAsText(t *testing.T) {
	dir := bundletest.Write(t, t.TempDir(), "app", bundletest.Files{
		".manifest":        bundletest.Manifest("app"),
		"policy.rego":      "package apps.app\n\ndeny := set()\n\ndefer := set()\n\napprove if data.acm.clear\n",
		"policy_test.rego": "package apps.app_test\n\ntest_prints if {\n" + `print("a\u001b[2Kb\u202ec")` + "\nfalse\n}\n",
	})
	for _, command := range []string{"check", "test"} {
		t.Run(command, func(t *testing.T) {
			_, out := acm(command, dir)
			require.Contains(t, out, `a\u001b[2Kb\u202ec`)
		})
	}
}
