package bundle_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
)

// checkProblems holds an error of the gate to what is promised: single faults, each at a place that exists.
func checkProblems(t *testing.T, err error, files map[string]string) {
	var problems bundle.Problems
	require.ErrorAs(t, err, &problems)
	require.NotEmpty(t, problems)
	for _, p := range problems {
		require.NotEmpty(t, p.Message)
		if text, ours := files[p.File]; ours {
			require.LessOrEqual(t, p.Line, 1+strings.Count(text, "\n"), "%s", p)
		}
	}
}

// A manifest is taken with all that deciding needs of it, or refused at its line.
func FuzzManifest(f *testing.F) {
	for _, seed := range []string{
		bundletest.Manifest("redis"), `{}`, `{"roots": [""]}`, `{"roots": ["apps/a", "apps/a"]}`, `[`, `{"metadata": {"assent": {"groups": {"zone": {}}}}}`,
		`{"roots": ["apps/a"], "metadata": {"assent": {"contract": "v1", "collectors": {"etcd": {"max_age_seconds": 1e-9, "port": -1}}}}}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		m, err := bundle.ParseManifest("m", raw)
		if err != nil {
			checkProblems(t, err, map[string]string{"m": string(raw)})
			return
		}
		require.NotEmpty(t, m.Policy)
		require.Equal(t, "apps/"+m.Policy, m.Root)
		require.Equal(t, []string{"apps", m.Policy}, m.Roots[0])
		for name, c := range m.Collectors {
			require.Positive(t, c.MaxAge, name)
		}
		for name, labels := range m.Groups {
			require.NotEmpty(t, labels, name)
		}
	})
}

// A bundle is loaded or refused with its faults; nothing that somebody writes ends the process.
func FuzzBundle(f *testing.F) {
	good := bundletest.Bundle("redis")
	f.Add(good["policy.rego"], `{}`, good["policy_test.rego"])
	f.Add("package apps.redis\n\ndeny[r] { r := 1 }\n", `{"apps": {"redis": {"config": {"checks": {"limit": {"max": 1}}}}}}`, "")
	f.Add("package apps.redis\n\ndeny contains x if some x, _ in data.facts.pods\n\ndefer := set()\n\napprove := 1 if not input.a <= bits.lsh(1, 99999999999)\n",
		`{"apps": {"redis": {"config": {"overrides": [{"match": {}}]}}}}`, "package apps.redis_test\n\ntest_x if sprintf(\"%d\", [1]) == \"1\"\n")
	g := gate(f)
	f.Fuzz(func(t *testing.T, policy, data, test string) {
		files := bundletest.Files{".manifest": good[".manifest"], "policy.rego": policy, "data.json": data, "policy_test.rego": test}
		dir := t.TempDir()
		bundletest.Write(t, dir, "redis", files)
		found, err := bundle.Folders(dir)
		require.NoError(t, err)
		content, err := bundle.Read(found[0])
		require.NoError(t, err)
		loaded, _, err := g.Load(t.Context(), content)
		if err != nil {
			checkProblems(t, err, map[string]string{"redis/policy.rego": policy, "redis/data.json": data, "redis/policy_test.rego": test})
			return
		}
		require.NotEmpty(t, loaded.Policy.Revision())
	})
}
