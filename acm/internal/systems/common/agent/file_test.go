package agent

import (
	"cmp"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReplaceFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "state")
	is := func(t *testing.T, want string, mode os.FileMode) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Equal(t, want, string(text))
		info, err := os.Stat(file)
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode())
	}
	t.Run("a new file is private", func(t *testing.T) {
		require.NoError(t, ReplaceFile(file, "first"))
		is(t, "first", 0o600)
	})
	t.Run("the mode stays, after a try that was cut off", func(t *testing.T) {
		require.NoError(t, os.Chmod(file, 0o660))
		require.NoError(t, os.WriteFile(file+".new", []byte("a longer text"), 0o600))
		require.NoError(t, ReplaceFile(file, "second"))
		is(t, "second", 0o660)
	})
	t.Run("the owner stays", func(t *testing.T) {
		owner := cmp.Or(os.Geteuid(), 65534) // only root can give a file away
		require.NoError(t, os.Chown(file, owner, -1))
		require.NoError(t, ReplaceFile(file, "second"))
		info, err := os.Stat(file)
		require.NoError(t, err)
		require.EqualValues(t, owner, info.Sys().(*syscall.Stat_t).Uid)
	})
	t.Run("a failure changes nothing", func(t *testing.T) {
		require.NoError(t, os.Mkdir(file+".new", 0o700))
		require.Error(t, ReplaceFile(file, "third"))
		is(t, "second", 0o660)
	})
}
