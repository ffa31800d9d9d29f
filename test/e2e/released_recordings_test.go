//go:build released

package e2e

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/e2e/stack"
	"assent.dev/assent/test/released"
)

// make test trusts test/released/testdata. Here the released source gives all of it again. ASSENT_UPDATE=1 rewrites it.
func TestReleasedSourceGivesTheRecordings(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	testdata, bin, lives := filepath.Join(root, "test/released/testdata"), t.TempDir(), t.TempDir()
	// This is the folder of the test that builds the released operator, so that Go's cache has the packages. That test is
	// parallel, and so begins after this one has ended.
	old, err := released.Unpack(t.Context(), root, string(stack.Operator))
	require.NoError(t, err)
	require.NoError(t, stack.Build(t.Context(), old, bin, stack.Operator, stack.ACM))
	program := func(p stack.Program) func(...string) string {
		return func(args ...string) string {
			out, err := exec.CommandContext(t.Context(), filepath.Join(bin, string(p)), args...).CombinedOutput()
			require.NoError(t, err, "%s", out)
			return string(out)
		}
	}
	program(stack.ACM)("test", filepath.Join(testdata, "bundles"))
	names, err := released.Names(old)
	require.NoError(t, err)
	verdicts, err := released.Verdicts(program(stack.ACM), testdata, t.TempDir())
	require.NoError(t, err)
	for name, lines := range map[string][]string{
		"names": names, "verdicts": verdicts, "acm-flags": released.Flags(program(stack.ACM)), "operator-flags": released.Flags(program(stack.Operator)),
	} {
		path, text := filepath.Join(testdata, name+".txt"), strings.Join(lines, "\n")+"\n"
		update(t, path, []byte(text))
		require.Equal(t, text, string(read(t, path)), name)
	}

	recorder := read(t, filepath.Join(testdata, "record_test.go.txt"))
	require.NoError(t, os.WriteFile(filepath.Join(old, "test/simulation/record_test.go"), recorder, 0o600))
	cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-count=1", "-run", "^TestRecord$", "./test/simulation")
	cmd.Dir, cmd.Env = old, append(os.Environ(), "ASSENT_RECORD="+lives)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	files, err := os.ReadDir(lives)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, f := range files {
		path, text := filepath.Join(testdata, "lives", f.Name()+".gz"), read(t, filepath.Join(lives, f.Name()))
		update(t, path, packed(t, text))
		require.True(t, bytes.Equal(text, unpacked(t, read(t, path))), "%s is not what the released source writes", path)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return text
}

func update(t *testing.T, path string, content []byte) {
	t.Helper()
	if os.Getenv("ASSENT_UPDATE") != "" {
		require.NoError(t, os.WriteFile(path, content, 0o600))
	}
}

func packed(t *testing.T, text []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(text)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return b.Bytes()
}

func unpacked(t *testing.T, content []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(content))
	require.NoError(t, err)
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	return text
}
