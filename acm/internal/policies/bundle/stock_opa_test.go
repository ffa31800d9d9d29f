//go:build integration

package bundle_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/policies/bundle"
	"assent.dev/assent/acm/internal/policies/bundle/bundletest"
	"assent.dev/assent/test/inputs"
)

// opa runs the stock program in a folder.
func opa(t *testing.T, dir string, args ...string) {
	t.Helper()
	require.NoError(t, inputs.Files("test/tools/go.mod"))
	program, err := exec.Command("go", "tool", "-modfile=../../../../test/tools/go.mod", "-n", "opa").Output()
	require.NoError(t, err)
	cmd := exec.Command(strings.TrimSpace(string(program)), args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
}

func TestStockOPABuildsAndSignsTheSame(t *testing.T) {
	signing, public := keyPair(t)
	files := bundletest.Bundle("redis").With(bundletest.Files{
		"apps/redis/more/data.json":      `{"y": 2}`,
		"apps/redis_test/case/data.json": `{"z": 3}`,
		"README.md":                      "words",
	})
	work := t.TempDir()
	folder := bundletest.Write(t, work, "redis", files)
	key := []string{"--signing-key", signing.Path, "--signing-alg", es256}
	stock, own := filepath.Join(work, "stock.tar.gz"), filepath.Join(work, "own.tar.gz")
	opa(t, folder, append([]string{"build", "--bundle", ".", "--ignore", "*_test.rego", "--ignore", "*_test", "--output", stock}, key...)...)
	var built bytes.Buffer
	require.NoError(t, bundle.Build(&built, folder, signing))
	require.NoError(t, os.WriteFile(own, built.Bytes(), 0o644))
	read := func(at string) map[string][]byte {
		require.NoError(t, verified(t, at, public))
		c, err := readOne(t, at)
		require.NoError(t, err)
		return c.Files
	}
	require.Equal(t, read(stock), read(own))

	// From above the folder, opa names the files otherwise.
	above := filepath.Join(work, "above.tar.gz")
	opa(t, work, append([]string{"build", "--bundle", "redis", "--ignore", "*_test.rego", "--ignore", "*_test", "--output", above}, key...)...)
	require.NoError(t, verified(t, above, public))
	// opa takes ours.
	opa(t, work, "build", "--bundle", "own.tar.gz", "--verification-key", public.Path, "--signing-alg", es256, "--signing-key", signing.Path)

	require.ErrorContains(t, verified(t, folder, public), "not signed")
	for name, from := range map[string]string{"redis": work, ".": folder, folder: work} {
		opa(t, from, append([]string{"sign", "--bundle", name, "--output-file-path", folder}, key...)...)
		require.NoError(t, verified(t, folder, public), name)
	}
}
