package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

const plainPolicy = policyHead + "  extends: default\n"

// foreignFiles are what a repository has beside its Policies.
var foreignFiles = map[string]string{
	".github/workflows/ci.yml": "on: [push]\n",
	".vscode/settings.json":    "// a comment\n{}\n",
	"service.yaml":             "apiVersion: v1\nkind: Service\n",
	"set.yaml":                 "apiVersion: assent.dev/v1alpha1\nkind: LiStatefulSet\n---\napiVersion: kyverno.io/v1\nkind: Policy\n",
	"playbook.yml":             "- hosts: all\n",
	"empty.yaml":               "",
	"conftest/main.rego":       "package main\n",
	"chart/templates/pdb.yaml": "{{- if .Values.pdb }}\nkind: PodDisruptionBudget\n{{- end }}\n",
}

func folderWith(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for rel, text := range files {
		require.NoError(t, writeFile(dir, rel, []byte(text)))
	}
	return dir
}

func TestFindSubjects(t *testing.T) {
	t.Parallel()
	t.Run("a bundle and a broken Policy", func(t *testing.T) {
		dir := folderWith(t, map[string]string{"policy.yaml": plainPolicy + "  rego: 'x := ]'\n"})
		bundletest.Write(t, dir, "redis", bundletest.Bundle("redis"))
		out := requireOutput(t, 1, "Policy orders: REFUSED", "test", dir)
		require.Contains(t, out, "redis: ok")
		require.Contains(t, out, "policy.yaml")
	})
	t.Run("a folder that has lost its rules", func(t *testing.T) {
		dir := folderWith(t, map[string]string{"policy.yaml": plainPolicy + "  rego: " + regoInFolder + "\n"})
		requireOutput(t, 1, "restore the Rego files", "policy", dir)
		requireOutput(t, 1, "lacks the folder's rules", "test", dir)
	})
	t.Run("a shared rule that no Policy reads", func(t *testing.T) {
		const keeps = `deny contains {"code": "shop.keep", "message": "keep"} if input.operation.leaves` + "\n"
		dir := folderWith(t, map[string]string{
			".git/HEAD":             "",
			"orders/policy.yaml":    plainPolicy + "  rego: " + regoInFolder + "\n",
			"orders/policy.rego":    "package apps.orders\n\nimport data.lib.read\n\ndeny contains r if some r in read.deny\n",
			"lib/read.rego":         "package lib.read\n\n" + keeps,
			"lib/unread.rego":       "package lib.unread\n\n" + keeps,
			"lib/unread_test.rego":  "package lib.unread_test\n\ntest_none if count(data.lib.unread.deny) == 0\n",
			"conftest/service.rego": "package main\n\ndeny contains \"no\" if input.kind == \"Service\"\n",
		})
		out := requireOutput(t, 1, "lib/unread.rego:3: no Policy reads data.lib.unread.deny", "test", "--fail-on-warnings", dir)
		require.Equal(t, 1, strings.Count(out, "warning: "), out)
		require.Contains(t, out, "orders: ok")
	})
	t.Run("a misspelled API group", func(t *testing.T) {
		dir := folderWith(t, map[string]string{"a.yaml": strings.Replace(plainPolicy, "assent.dev", "asent.dev", 1)})
		requireOutput(t, 1, "its apiVersion is not assent.dev/v1alpha1", "test", dir)
	})
	t.Run("only Policy files", func(t *testing.T) {
		onWindows := "\ufeff" + strings.NewReplacer("\n", "\r\n", "orders", "cart").Replace(plainPolicy)
		dir := folderWith(t, map[string]string{"a.yaml": plainPolicy, "teams/shop/b.YML": onWindows})
		require.Contains(t, requireOutput(t, 0, "Policy orders: ok", "test", dir), "Policy cart: ok")
	})
	t.Run("deep bundles among foreign files and links", func(t *testing.T) {
		dir := folderWith(t, foreignFiles)
		require.NoError(t, os.Symlink(".", filepath.Join(dir, "loop")))
		require.NoError(t, os.Symlink("gone", filepath.Join(dir, "dangling")))
		for _, stage := range []string{"prod", "staging"} {
			bundletest.Write(t, filepath.Join(dir, stage), "redis", bundletest.Bundle("redis"))
		}
		out := requireOutput(t, 0, "staging/redis: ok", "check", dir)
		require.Contains(t, out, "prod/redis: ok")
		require.NotContains(t, out, ".yaml")
	})
	t.Run("a Policy in a bundle's folder", func(t *testing.T) {
		dir := bundletest.Write(t, t.TempDir(), "redis", bundletest.Bundle("redis"))
		require.NoError(t, writeFile(dir, "deploy/policy.yaml", []byte(policyHead+"  extends: nothing\n")))
		requireOutput(t, 1, "Policy orders: REFUSED", "check", dir)
	})
	for name, c := range map[string]struct {
		text string
		code int
		want string
	}{
		"broken YAML":      {plainPolicy + "  checks: {\n", 1, "a.yaml: REFUSED"},
		"an unknown field": {plainPolicy + "  regos: 'x := {{1}}'\n", 1, `unknown field "regos"`},
		"a wrong version":  {strings.Replace(plainPolicy, "v1alpha1", "v1", 1), 1, "want apiVersion assent.dev/v1alpha1"},
		"a Helm template":  {policyHead + "  extends: {{ .Values.system }}\n", 0, "a.yaml: skipped"},
		"a download":       {policyHead + "  bundle: {oci: example.com/a:v1}\n", 0, "Policy orders: skipped"},
		"no rules":         {policyHead + "  mode: Observe\n", 1, "write either extends or bundle"},
	} {
		t.Run(name+" does not hide the next file", func(t *testing.T) {
			dir := folderWith(t, map[string]string{"a.yaml": c.text, "b.yaml": plainPolicy})
			require.Contains(t, requireOutput(t, c.code, c.want, "check", dir), "Policy orders: ok")
		})
	}
	t.Run("only a Kustomize patch", func(t *testing.T) {
		dir := folderWith(t, map[string]string{"patches/a.yaml": policyHead + "  mode: Observe\n", "kustomization.yaml": "patches: [{path: patches/a.yaml}]"})
		require.Contains(t, requireOutput(t, 1, "a.yaml: skipped", "check", dir), "no bundle here")
	})
}
