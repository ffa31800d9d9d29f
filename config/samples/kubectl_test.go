//go:build integration

package samples_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/kustomize/api/provider"
	"sigs.k8s.io/kustomize/api/resmap"

	"assent.dev/assent/test/harness/controlplane"
)

// kubectl has a kustomize of its own, which is older than the library.
func TestKubectlKustomizeTreatsBothKindsAlike(t *testing.T) {
	dir, err := controlplane.Ensure(t.Context(), t.Output(), "kubectl")
	require.NoError(t, err)
	text, err := exec.CommandContext(t.Context(), filepath.Join(dir, "kubectl"), "kustomize", "testdata/twins").Output()
	require.NoError(t, err)
	built, err := resmap.NewFactory(provider.NewDefaultDepProvider().GetResourceFactory()).NewResMapFromBytes(text)
	require.NoError(t, err)
	requireKindsAlike(t, built)
}
