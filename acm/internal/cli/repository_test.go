//go:build integration

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pacedPolicy is a format with a name and a threshold. Its tests name the bundle in each way that Rego has.
const pacedPolicy = `apiVersion: assent.dev/v1alpha1
kind: Policy
metadata: {name: %[1]s}
spec:
  extends: default
  checks: {pace: {soak_seconds: %[2]d}}
  rego: |
    limit := %[2]d
    warn contains {"code": "shop.paced", "message": "paced"} if input.options.pace.soak_seconds == limit
  tests: |
    spec := {"policy": "default", "operation": {"type": "deployment", "pod": "db-0"}}
    test_short_names if testing.world(spec).input.options.pace.soak_seconds == policy.limit
    test_full_names if data.acm.testing.world(spec).input.options.pace.soak_seconds == data.apps.default.limit
    test_brackets if data.apps["default"].config.checks.pace.soak_seconds == %[2]d
`

// onlyPlainText fails on a link, an archive, or a line that nobody could read.
const onlyPlainText = `test -z "$(find . -type l -o -name '*.tar.gz')"; ! grep -rlE --include='*.rego' '.{2000}' .`

func putOPAOnPath(t *testing.T) {
	t.Helper()
	cmd := exec.Command("go", "tool", "-modfile=test/tools/go.mod", "-n", "opa")
	cmd.Dir = "../../.."
	binary, err := cmd.Output()
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.Symlink(strings.TrimSpace(string(binary)), filepath.Join(dir, "opa")))
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func requireShell(t *testing.T, want, command string) {
	t.Helper()
	out, err := exec.Command("sh", "-ec", command).CombinedOutput()
	require.NoError(t, err, "%s\n%s", command, out)
	require.Contains(t, string(out), want, command)
}

func exportTo(t *testing.T, dir, policy string) string {
	t.Helper()
	return requireOutput(t, 0, "written", "export", write(t, "policy.yaml", policy), dir)
}

func TestRepository(t *testing.T) {
	putOPAOnPath(t)
	t.Run("a new bundle", func(t *testing.T) {
		t.Chdir(t.TempDir())
		requireOutput(t, 0, "", "new", "x")
		requireShell(t, "PASS: 7/7", "opa check --strict .; opa test .assent/library x")
		requireShell(t, "PASS: 7/7", "opa test .")
	})
	t.Run("several exports of one bundle", func(t *testing.T) {
		t.Chdir(t.TempDir())
		exportTo(t, "production/orders", fmt.Sprintf(pacedPolicy, "orders", 7))
		exportTo(t, "production/b", fmt.Sprintf(pacedPolicy, "count", 8))
		exportTo(t, "staging/orders", exportable)
		requireShell(t, "PASS: 6/6", "opa test .assent/library production")
		requireShell(t, "PASS: 1/1", "opa test .assent/library staging/orders")
		requireShell(t, "PASS: 7/7", "opa test .")
		requireShell(t, "", "opa check --strict .; opa fmt --diff --fail .assent staging")
		requireShell(t, "", onlyPlainText)
		require.Equal(t, 3, strings.Count(requireOutput(t, 0, "", "test", "--fail-on-warnings", "."), ": ok"))
	})
	t.Run("opa holds a step whose rule cannot be decided", func(t *testing.T) {
		t.Chdir(t.TempDir())
		exportTo(t, "a", policyHead+`  extends: default
  collectors: {http: {max_age_seconds: 10, settings: {pod: {path: /, raw: '{queue}'}}}}
  rego: |
    is_long(server) if server.queue >= 100
    defer contains {"code": "shop.queue", "message": "m"} if count({p | some p, s in data.facts.raw.http; is_long(s)}) > 0
  tests: |
    verdict(other) := testing.ask(testing.healthy("default", {
      "operation": {"type": "deployment", "pod": "db-0"}, "raw": {"http": {"db-0": {"queue": 1}, "db-1": {"queue": 1}, "db-2": other}},
    })).verdict
    test_short if verdict({"queue": 1}) == "approve"
    test_long if verdict({"queue": 100}) == "defer"
    test_unknown if verdict({}) == "defer"
`)
		requireShell(t, "PASS: 3/3", "opa check --strict .; opa test .")
		requireOutput(t, 0, "a: ok, 3 tests passed", "check", ".")
	})
	t.Run("opa holds a step whose built-in fails", func(t *testing.T) {
		t.Chdir(t.TempDir())
		exportTo(t, "a", policyHead+`  extends: default
  collectors: {objects: {max_age_seconds: 10, settings: {flags: {api_version: v1, resource: configmaps}}}}
  rego: |
    limit(flags) := to_number(flags.data.limit)
    limits := [limit(flags) | some flags in data.facts.raw.objects.flags]
    defer contains {"code": "shop.limit", "message": "m"} if { input.operation.type != "disruption"; min(limits) < 5 }
  tests: |
    codes(type, flags) := testing.ask(testing.healthy("default", {
      "operation": {"type": type, "pod": "db-2"}, "raw": {"objects": {"flags": flags}},
    })).codes
    test_low if codes("deployment", {"db": {"data": {"limit": "3"}}}) == {"shop.limit"}
    test_high if codes("deployment", {"db": {"data": {"limit": "7"}}}) == set()
    test_none if codes("deployment", {}) == set()
    test_no_call if codes("disruption", {"db": {"data": {"limit": "3Gi"}}}) == set()
`)
		const failing = `test_fails if { every type in {"deployment", "scale-out"} { codes(type, {"db": {"data": {"limit": "3Gi"}}}) == {"policy.error"} } }`
		requireShell(t, "PASS: 5/5", "echo '"+failing+"' >> a/policy_test.rego; opa check --strict .; opa test .")
	})
	t.Run("the printed commands work among other files", func(t *testing.T) {
		t.Chdir(folderWith(t, foreignFiles))
		t.Setenv("TMPDIR", t.TempDir())
		require.NoError(t, os.WriteFile("orders.yaml", []byte(exportable), 0o644))
		out := requireOutput(t, 0, "", "new", "x") + exportTo(t, "the shop's/orders", exportable)
		commands := regexp.MustCompile(`opa (test|check|build) .*`).FindAllString(out, -1)
		require.Len(t, commands, 5, out)
		requireShell(t, "PASS: 1/1", strings.Join(commands, "\n"))
		require.Equal(t, 1, strings.Count(requireOutput(t, 0, "", "check", os.TempDir()), ".tar.gz: ok"))
		requireShell(t, "undefined ref: input.tagret", "echo 'wrong if input.tagret' >> x/policy.rego; ! "+commands[1])
	})
	t.Run("helpers with the names of a bundle's helpers", func(t *testing.T) {
		t.Chdir(t.TempDir())
		exportTo(t, "a", policyHead+`  extends: mongodb
  rego: removed if input.operation.leaves
  tests: |
    spec := testing.healthy("mongodb", {"operation": {"type": "scale-in", "pod": "db-4"}})
    test_a_registered_member_stays if testing.ask(spec).verdict == "defer"
`)
		exportTo(t, "b", policyHead+"  extends: vault\n  rego: may_vote(pod) if pod == 1\n  tests: test_own if policy.may_vote(1)\n")
		exportTo(t, "c", policyHead+"  extends: kafka\n  rego: step_needs_vote_of(_) if input.operation.joins\n")
		exportTo(t, "d", policyHead+"  extends: etcd\n  rego: second if index_of(\"db-1\") == 1\n  tests: test_borrowed if policy.second\n")
		requireShell(t, "PASS: 5/5", "opa check --strict .; opa test .assent/library a; opa test .")
		requireOutput(t, 0, "b: ok", "check", ".")
	})
	t.Run("an export named after its bundle is not what a Policy extends", func(t *testing.T) {
		t.Chdir(folderWith(t, map[string]string{"p.yaml": fmt.Sprintf(pacedPolicy, "cart", 8)}))
		exportTo(t, "default", fmt.Sprintf(pacedPolicy, "orders", 7))
		requireOutput(t, 0, "Policy cart: ok", "check", "p.yaml")
	})
	for name, change := range map[string]string{
		"another release's library": "echo 'package acm' > .assent/library/acm/acm.rego; echo 'package acm\nclear := 1' > .assent/library/acm/gone.rego",
		"a deleted library":         "rm -r .assent",
		"a moved folder":            "mkdir teams; mv a teams/b",
		"a pasted test":             "echo 'test_pasted if data.apps.default.limit == 7' >> a/policy_test.rego",
	} {
		t.Run(name+" is noticed and updated", func(t *testing.T) {
			t.Chdir(t.TempDir())
			exportTo(t, "a", fmt.Sprintf(pacedPolicy, "orders", 7))
			requireShell(t, "", change)
			requireOutput(t, 0, "acm test --update", "check", ".")
			requireOutput(t, 0, "wrote", "test", "--update", ".")
			require.NotContains(t, requireOutput(t, 0, "", "check", "."), "warning")
			requireShell(t, "PASS", "opa test .")
		})
	}
	t.Run("a broken mapping fails acm check", func(t *testing.T) {
		dir, edit := exportedFolder(t, exportable)
		edit("policy.yaml", `== "0"`, "== 0")
		out := requireOutput(t, 1, "orders/policy_test.rego:5: ", "check", dir)
		require.NotContains(t, out, "a default has changed")
	})
	t.Run("a git work tree has one library", func(t *testing.T) {
		top := folderWith(t, map[string]string{".git/HEAD": ""})
		requireOutput(t, 0, "", "new", "x", "--dir", filepath.Join(top, "teams"))
		t.Chdir(filepath.Join(top, "teams"))
		requireOutput(t, 0, "/.assent/library y\n", "new", "y")
		require.NoDirExists(t, ".assent/library")
		requireShell(t, "PASS: 14/14", "opa test ../.assent/library .")
	})
	t.Run("a packed folder beside a foreign tarball", func(t *testing.T) {
		t.Chdir(t.TempDir())
		requireOutput(t, 0, "", "new", "x")
		requireShell(t, "", "mkdir dist; tar czf dist/x.tar.gz -C x .; touch notes; tar czf dist/notes.tar.gz notes")
		requireOutput(t, 0, "x.tar.gz: ok", "check", "dist")
	})
	t.Run("an extended bundle that names its own package", func(t *testing.T) {
		t.Chdir(t.TempDir())
		requireOutput(t, 0, "", "new", "x")
		requireShell(t, "", `printf 'one := 1\n\n# In full.\ntwo := data.apps.x.one + 1\n' >> x/policy.rego`)
		const policy = policyHead + "  extends: x\n  rego: one := 5\n  tests: |\n    import data.apps.x\n    test_both if x.one + x.two == 7\n"
		requireOutput(t, 0, "", "export", write(t, "p.yaml", policy), "teams/a", "--bundle", "x")
		requireShell(t, "PASS: 8/8", "opa test .")
		requireShell(t, "", "rm -r x")
		require.Equal(t, policy, requireOutput(t, 0, "", "policy", "teams/a"))
	})
}
