package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// singleEtcd is a test that passed at 46515fa8 with "deny". Later releases approve that step.
const singleEtcd = `test_a_single_pod_is_held if {
	w := data.acm.testing.world({"policy": "etcd", "pods": {"db-0": {}}, "members": {"db-0": {"role": "leader"}}, "operation": {"type": "disruption", "pod": "db-0"}})
	p := data.apps.etcd with input as w.input with data.facts as w.facts
	d := data.acm.testing.decide(data.acm.testing.outputs(p.deny, p.defer, {x | x := p.approve})) with input as w.input
	d.verdict == %q
}`

func TestATestThatPassedInAReleaseIsOnlyAWarning(t *testing.T) {
	policy := func(verdict string) string {
		return write(t, "p.yaml", fmt.Sprintf("%s  extends: etcd\n  tests: %q\n", policyHead, fmt.Sprintf(singleEtcd, verdict)))
	}
	out := requireOutput(t, 0, "a default has changed, so correct this test", "check", policy("deny"))
	require.Contains(t, out, "test_a_single_pod_is_held")
	requireOutput(t, 1, "a running ACM loads the rules, with a warning", "test", policy("deny"))
	requireOutput(t, 1, "REFUSED", "check", policy("defer")) // no release has said that
}

func TestATestOfRecordedAnswersThatPassedInAReleaseIsOnlyAWarning(t *testing.T) {
	out := requireOutput(t, 0, "2 tests expect what an earlier release did", "check", write(t, "p.yaml", policyHead+`  extends: default
  collectors: {http: {max_age_seconds: 10, settings: {pod: {path: /s, member: '{healthy: (.State == "ok")}'}}}}
  recordings:
    r:
      pods: {db-1: {ready: true}}
      answers: [{pod: db-0, path: /s, body: {error: starting}}, {pod: db-1, path: /s, error: refused}]
  tests: |
    test_without_the_field if collected.r.members["db-0"].healthy == false
    test_with_a_closed_port if collected.r.members["db-1"].healthy == false
`))
	require.Contains(t, out, "test_with_a_closed_port")
}

// Released tests compare messages word for word.
func TestAMountedBundleOutlivesARewordedMessage(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "default")
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(bundles, "default"))))
	require.NoError(t, os.Remove(filepath.Join(dir, "policy_test.rego")))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "data.json"),
		[]byte(`{"apps": {"default": {"config": {"checks": {"operations": {"types": ["deployment"]}, "budget": {"set": {"max_unavailable": 1}}}}}}}`), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "policy_test.rego"), []byte(`package apps.default_test

test_the_words if {
	w := data.acm.testing.world({"policy": "default", "pods": {"db-0": {}, "db-1": {"ready": false}}, "operation": {"type": "deployment", "pod": "db-0"}})
	some r in data.acm.defer with input as w.input with data.facts as w.facts
	contains(r.message, "down or promised")
}
`), 0o600))
	out := requireOutput(t, 0, "expect what an earlier release did", "check", dir)
	require.Contains(t, out, "test_the_words")
}

func TestTestPrintsAWrongApprovalAsATestAndStillPasses(t *testing.T) {
	out := requireOutput(t, 0, "test_no_stop_that_may_lose_data if {", "test", write(t, "p.yaml", policyHead+"  extends: default\n  checks: {guard: false}\n"))
	require.Contains(t, out, "warning: Policy ")
	requireOutput(t, 0, "no wrong verdict in", "test", write(t, "p.yaml", policyHead+"  extends: default\n"))
}
