//go:build released

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/released"
	"assent.dev/assent/test/harness/stack"
)

// repository is the root of today's source, from this package's folder.
const repository = "../../.."

// releasedSource returns the folder of the last release's source.
func releasedSource(t *testing.T) string {
	dir, err := released.Source(t.Context(), repository, released.Commit)
	require.NoError(t, err)
	return dir
}

// releasedBinaries returns the folder of the last release's operator and ACM.
func releasedBinaries(t *testing.T) string {
	dir, err := released.Binaries(t.Context(), repository)
	require.NoError(t, err)
	return dir
}

// outputOf returns a function that runs the binary in that folder, and returns what it prints.
func outputOf(t *testing.T, bin string, p stack.Program) func(args ...string) string {
	return func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), filepath.Join(bin, string(p)), args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
}

// A bundle's tests run when it is loaded. A library that decides otherwise than they expect would have the bundle refused.
func TestReleasedBundlesPassTodaysLoadGate(t *testing.T) {
	t.Parallel()
	require.Contains(t, outputOf(t, built(t), stack.ACM)("check", filepath.Join(releasedSource(t), "bundles")), "zookeeper: ok")
}

// make test trusts the lists in test/harness/released/testdata. Here the released source and binaries give them again.
func TestReleasedSourceGivesTheRecordings(t *testing.T) {
	t.Parallel()
	names, err := released.Names(releasedSource(t))
	require.NoError(t, err)
	require.Equal(t, released.Recorded(t, "names"), names)
	bin := releasedBinaries(t)
	verdicts, err := released.Verdicts(outputOf(t, bin, stack.ACM), filepath.Join(repository, "test/harness/released/testdata"), t.TempDir())
	require.NoError(t, err)
	require.Equal(t, released.Recorded(t, "verdicts"), verdicts)
	// The recordings also have the flags that the help hides.
	require.Subset(t, released.Recorded(t, "acm-flags"), released.Flags(outputOf(t, bin, stack.ACM)))
	require.Subset(t, released.Recorded(t, "operator-flags"), released.Flags(outputOf(t, bin, stack.Operator)))
}
