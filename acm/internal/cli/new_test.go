package cli

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestANewBundlePassesTheGateAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		args []string
		dir  string
		want string
	}{
		"plain":      {[]string{"ledger"}, "ledger", "ledger: bundle created\ntry it: acm test ledger\n"},
		"hyphens":    {[]string{"redis-cluster-7"}, "redis-cluster-7", "redis-cluster-7: bundle created\n"},
		"a folder":   {[]string{"ledger", "--dir", "a/b"}, "a/b/ledger", "a/b/ledger: bundle created\n"},
		"a keyword":  {[]string{"not"}, "not", "not: bundle created\n"},
		"a constant": {[]string{"null"}, "null", "null: bundle created\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			code, out := acm(append([]string{"new"}, c.args...)...)
			require.Zero(t, code, out)
			require.Contains(t, out, c.want)
			code, out = acm("test", c.dir)
			require.Zero(t, code, out)
			require.Contains(t, out, ": ok, 7 tests passed, 0 skipped, coverage 100.0 %")
			require.NotContains(t, out, "warning")
		})
	}
}

func TestNewSaysWhichNameWouldDo(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, near := range map[string]string{
		"Redis Cluster": "redis-cluster", "7zip": "zip", "a--b": "a-b", "_x": "x", "a-": "a", "ä": "ledger", "../up": "up", "": "ledger", "a/b": "a-b",
	} {
		code, out := acm("new", name)
		require.Equal(t, 1, code, name)
		require.Contains(t, out, `beginning with a letter, such as "`+near+`"`)
	}
	entries, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, entries, "a refused name writes nothing")
}

func TestNewLeavesWhatExistsAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("ledger", 0o755))
	code, out := acm("new", "ledger")
	require.Equal(t, 1, code)
	require.Contains(t, out, "acm: ledger exists already and is left as it is; take another name, such as ledger-2, or another --dir")
	entries, err := os.ReadDir("ledger")
	require.NoError(t, err)
	require.Empty(t, entries)
}

func TestNew(t *testing.T) {
	for _, name := range []string{"a-b", "a_b"} {
		t.Run("policy names of "+name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			code, out := acm("new", name)
			require.Zero(t, code, out)
			require.Contains(t, out, "(acm policy): a-b\n")
			require.Contains(t, out, "(mounted or OCI): a_b\n")
			code, out = acm("policy", name)
			require.Zero(t, code, out)
			require.Contains(t, out, "name: a-b\n")
			require.Contains(t, out, "package apps.a_b")
		})
	}
}
