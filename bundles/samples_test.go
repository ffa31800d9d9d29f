package bundles_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// Whoever picks a bundle wants to know what it guards, and to have a set to begin with.
func TestEveryBundleHasAReadmeAndASample(t *testing.T) {
	manifests, err := filepath.Glob("*/.manifest")
	require.NoError(t, err)
	require.NotEmpty(t, manifests)
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), "../config/samples")
	require.NoError(t, err)
	policies := map[string]bool{}
	for _, r := range built.Resources() {
		if r.GetKind() == "LiStatefulSet" {
			policy, err := r.GetString("spec.policy")
			require.NoError(t, err, r.GetName())
			policies[policy] = true
		}
	}
	for _, manifest := range manifests {
		bundle := filepath.Dir(manifest)
		require.FileExists(t, filepath.Join(bundle, "README.md"))
		policy := strings.ReplaceAll(bundle, "-", "_")
		require.True(t, policies[policy], "config/samples has no set with the policy %s", policy)
		delete(policies, policy)
	}
	require.Empty(t, policies, "samples name policies that are not shipped")
}
