package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

func TestPolicyTests(t *testing.T) {
	t.Parallel()
	t.Run("an approval on rabbitmq", func(t *testing.T) {
		requireOutput(t, 0, "ok, 1 tests passed", "check", write(t, "p.yaml", policyHead+`  extends: rabbitmq
  tests: |
    spec := testing.healthy("rabbitmq", {"operation": {"type": "deployment", "pod": "mq-1"}})
    test_approval if testing.expect(testing.ask(spec), "approve", set())
`))
	})
	t.Run("a recorded pod has a zone and a node", func(t *testing.T) {
		requireOutput(t, 0, "ok, 2 tests passed", "check", write(t, "p.yaml", plainPolicy+`  collectors: {http: {max_age_seconds: 5, settings: {pod: {path: /, member: '{healthy: .ok}'}}}}
  recordings:
    r: {pods: {db-0: {zone: west, node: big}}, answers: [{path: /, body: {ok: true}}]}
  tests: |
    w := testing.world(object.union(collected.r, {"operation": {"type": "deployment", "pod": "db-0"}}))
    test_zone if w.facts.pods["db-0"].zone == "west"
    test_node if w.facts.pods["db-0"].node == "big"
`))
	})
}

func TestEvalActions(t *testing.T) {
	t.Parallel()
	seen := write(t, "facts.json", strings.NewReplacer(
		"POD", `"set": "db", "phase": "Running", "ready": true, "available": true, "since": 1`,
		"MEMBER", `"voter": true, "healthy": true, "caught_up": true`,
	).Replace(`{
		"pods": {"db-0": {POD, "index": 0}, "db-1": {POD, "index": 1}, "db-2": {POD, "index": 2}},
		"members": {"db-0": {MEMBER, "role": "leader"}, "db-1": {MEMBER, "role": "follower"}, "db-2": {MEMBER, "role": "follower"}},
		"election": {"leader": "db-0", "since": 1}}`))
	evaluate := func(t *testing.T, application string) string {
		operation := write(t, "operation.yaml", "{type: disruption, pod: db-0, application: {"+application+"}}")
		return requireOutput(t, 0, "", "eval", "--bundle", filepath.Join(bundles, "etcd"), "--facts", seen, "--operation", operation, "--now", "1764547200")
	}
	t.Run("on", func(t *testing.T) {
		require.Regexp(t, `(?s)defer .*\(needs\) leader.transfer +db-0 \(built-in action\)`, evaluate(t, "runs_actions: true"))
	})
	t.Run("not given", func(t *testing.T) {
		require.Equal(t, evaluate(t, "runs_actions: true"), evaluate(t, ""))
	})
	t.Run("off", func(t *testing.T) {
		require.NotContains(t, evaluate(t, "runs_actions: false"), "built-in")
	})
}

func TestCollectedFile(t *testing.T) {
	t.Parallel()
	t.Run("it does not excuse a bundle's broken mapping", func(t *testing.T) {
		const manifest = `{"roots": ["apps/db", "apps/db_test"], "rego_version": 1, "metadata": {"assent": {"contract": "v1",
			"collectors": {"http": {"max_age_seconds": 5, "settings": {"pod": {"path": "/", "member": "{healthy: (.errors == 0)}"}}}}}}}`
		dir := bundletest.Write(t, t.TempDir(), "db", bundletest.Bundle("db").With(bundletest.Files{
			".manifest":                         manifest,
			"mapping_test.rego":                 "package apps.db_test\n\ntest_mapping if data.apps.db_test.collected.r.members[\"db-0\"].healthy\n",
			"apps/db_test/recordings/data.json": `{"r": {"answers": [{"pod": "db-0", "path": "/", "body": {"errors": 0}}]}}`,
		}))
		requireOutput(t, 0, "wrote", "test", "--update", dir)
		require.NoError(t, os.WriteFile(filepath.Join(dir, ".manifest"), []byte(strings.Replace(manifest, "== 0", "== 1", 1)), 0o644))
		requireOutput(t, 1, "REFUSED", "check", dir)
	})
}
