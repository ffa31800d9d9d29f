package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
)

func TestForPods(t *testing.T) {
	for system, want := range map[string]struct {
		runs   bool
		output string
	}{
		"linux":   {true, "^$"},
		"darwin":  {true, `^warning: "agent etcd" is made for Linux`},
		"windows": {false, `"agent etcd" does not run on Windows; run it in a pod`},
	} {
		t.Run(system, func(t *testing.T) {
			ran := false
			top := &cobra.Command{Use: "agent"}
			top.AddCommand(&cobra.Command{Use: "etcd", Run: func(*cobra.Command, []string) { ran = true }})
			var out strings.Builder
			top.SetOut(&out)
			top.SetErr(&out)
			top.SetArgs([]string{"etcd"})
			err := restrictToLinux(system, top).Execute()
			require.Equal(t, want.runs, err == nil)
			require.Equal(t, want.runs, ran)
			require.Regexp(t, want.output, out.String())
		})
	}
}

// convertLineEnds does to a folder what git does on Windows.
func convertLineEnds(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		return os.WriteFile(file, []byte(strings.ReplaceAll(string(text), "\n", "\r\n")), 0o644)
	}))
}

func TestWindowsLineEnds(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	dir := filepath.Join(parent, "ledger")
	requireOutput(t, 0, "bundle created", "new", "ledger", "--dir", parent)
	policy := requireOutput(t, 0, "files:", "policy", dir)
	convertLineEnds(t, dir)

	t.Run("a bundle passes its tests, also as a Policy", func(t *testing.T) {
		requireOutput(t, 0, "ok", "test", write(t, "policy.yaml", requireOutput(t, 0, "files:", "policy", dir)))
	})
	t.Run("an exported Policy does not count as edited", func(t *testing.T) {
		exported := filepath.Join(t.TempDir(), "ledger")
		requireOutput(t, 0, "written", "export", write(t, "policy.yaml", policy), exported)
		convertLineEnds(t, exported)
		require.Equal(t, policy, requireOutput(t, 0, "", "policy", exported))
	})
	t.Run("output shows no line end as an escape, but a lone carriage return", func(t *testing.T) {
		var out strings.Builder
		_, err := terminalWriter{&out}.Write([]byte("a\r\nb\rc"))
		require.NoError(t, err)
		require.Equal(t, "a\nb\\u000dc", out.String())
	})
}
