package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStates(t *testing.T) {
	const withoutQuorum = policyHead + `  extends: default
  collectors: {http: {max_age_seconds: 10, settings: {pod: {path: /s, member: '{voter: .votes}', raw: '{queue}'}}}}
`
	const rawRule = `  rego: |
    short if data.facts.raw.http[input.operation.pod].queue < 10
    defer contains {"code": "team.queue", "message": "the queue is long"} if { input.target.goes_down == true; not short }
`
	const recordings = `  recordings:
    busy: {pods: {ledger-0: {}, ledger-1: {}}, answers: [{path: /s, body: {votes: true, queue: 99}}]}
    calm: {pods: {ledger-0: {}, ledger-1: {}}, answers: [{path: /s, body: {votes: true, queue: 0}}]}
`
	const losesMajority = "although the application may lose its majority"
	for name, c := range map[string]struct {
		policy string
		want   []string
	}{
		"a rule on a raw fact hides no warning": {withoutQuorum + rawRule, []string{losesMajority, "no state approves", "tried without team.queue"}},
		"raw facts come from a recording":       {withoutQuorum + rawRule + recordings, []string{losesMajority, "recording calm", "states approve"}},
		"lag is mapped and not checked":         {strings.Replace(withoutQuorum, "voter", "caught_up", 1), []string{"another member has not caught up"}},
		"nothing is approved":                   {withoutQuorum + "  checks: {operations: {types: [scale-out]}}\n", []string{"so they prove nothing"}},
		"a rule fails in the states": {policyHead + `  extends: default
  rego: 'defer contains {"code": "team.x", "message": "x"} if { input.target.ephemeral; to_number(input.operation.pod) }'
`, []string{"policy.error"}},
	} {
		t.Run(name, func(t *testing.T) {
			out := requireOutput(t, 0, "warning: ", "test", write(t, "p.yaml", c.policy))
			require.NotContains(t, out, "no wrong verdict")
			for _, text := range c.want {
				require.Contains(t, out, text)
			}
		})
	}
}

func TestTestPrintsAWrongApprovalAsATestAndStillPasses(t *testing.T) {
	out := requireOutput(t, 0, "test_no_stop_that_may_lose_data if {", "test", write(t, "p.yaml", policyHead+"  extends: default\n  checks: {guard: false}\n"))
	require.Contains(t, out, "warning: Policy ")
	requireOutput(t, 0, "no wrong verdict in", "test", write(t, "p.yaml", policyHead+"  extends: default\n"))
}
