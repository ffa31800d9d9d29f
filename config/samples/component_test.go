package samples_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resmap"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

func TestKustomizeTreatsBothKindsAlike(t *testing.T) {
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), "testdata/twins")
	require.NoError(t, err)
	requireKindsAlike(t, built)
}

func requireKindsAlike(t *testing.T, built resmap.ResMap) {
	field := func(kind, path string) any {
		for _, r := range built.Resources() {
			if r.GetKind() == kind {
				value, err := r.GetFieldValue(path)
				require.NoError(t, err)
				return value
			}
		}
		return nil
	}
	for _, path := range []string{"spec.template", "spec.replicas", "spec.serviceName"} {
		require.Equal(t, field("StatefulSet", path), field("LiStatefulSet", path), path)
	}
	require.Len(t, field("StatefulSet", "spec.template.spec.containers"), 2, "the built-in schemas still apply")
	require.Equal(t, "db:2", field("LiStatefulSet", "spec.template.spec.containers.0.image"))
	require.Contains(t, field("LiStatefulSet", "spec.canaries.0.patch"), "db:3")
	require.Equal(t, "shop-rules", field("LiStatefulSet", "spec.policy"))
}
