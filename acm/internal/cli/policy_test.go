package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

const policyHead = "apiVersion: assent.dev/v1alpha1\nkind: Policy\nmetadata: {name: orders}\nspec:\n"

func TestPolicyFile(t *testing.T) {
	t.Run("from a folder", func(t *testing.T) {
		code, out := acm("policy", bundletest.Write(t, t.TempDir(), "x", bundletest.Bundle("my_db")), "--into", write(t, "p.yaml", policyHead+"  mode: Observe\n  extends: etcd\n"))
		require.Zero(t, code, out)
		require.Contains(t, out, "mode: Observe")
		code, out = acm("test", write(t, "p.yaml", out))
		require.Zero(t, code, out)
		require.Contains(t, out, "Policy orders: ok, 2 tests passed")
	})
	t.Run("the manual's, as Windows saves it", func(t *testing.T) {
		page, err := os.ReadFile(filepath.Join(bundles, "..", "docs", "reference/policy.md"))
		require.NoError(t, err)
		text := "kind: Secret\n---" + strings.TrimPrefix(strings.Split(string(page), "```")[1], "yaml")
		text, err = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
		require.NoError(t, err)
		_, out := acm("check", write(t, "p.yaml", text))
		require.Equal(t, "Policy orders: ok, 1 tests passed\n", out)
	})
	t.Run("eval", func(t *testing.T) {
		file := write(t, "p.yaml", policyHead+"  extends: etcd\n  rego: |\n    deny contains {\"code\": \"orders.no\", \"message\": \"never\"} if input.operation.takes_down\n")
		_, out := eval(t, well, "type: deployment\npod: etcd-1\n", "--bundle", file)
		require.Regexp(t, `(?s)deny +etcd-1.*orders.no`, out)
	})
	t.Run("mistakes", func(t *testing.T) {
		for spec, want := range map[string]string{
			"extend: etcd": `unknown field "extend"`, "extends: nothing": "no shipped bundle", "bundle: {oci: a/b:1}": "does not contain the bundle's files",
			"extends: default\n  tests: test_x if input.x": "spec.tests:1: ",
			"extends: default\n  mode: observe":            "supported values: \"Enforce\", \"Observe\"",
			"extends: default\n  rego: 'deny contains {\"code\": \"a.b\", \"msg\": \"x\"} if input.operation.leaves'": `spec.rego:1: this reason has no key "message"`,
			"bundle: {files: {a.rego: x}, verify: {publicKey: x}}":                                                    "spec.bundle.verify.publicKey",
			"extends: default\n  checks: {own: {x: " + strings.Repeat("x", 32<<10) + "}}":                             "larger than 32 KiB",
		} {
			code, out := acm("test", write(t, "p.yaml", policyHead+"  "+spec))
			require.NotZero(t, code)
			require.Contains(t, out, want)
		}
	})
}
