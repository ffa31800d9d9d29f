package chain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestSafeToEvict(t *testing.T) {
	const key = "cluster-autoscaler.kubernetes.io/safe-to-evict"
	template := func(annotations, volume string) func(*v1alpha1.LiStatefulSetSpec) {
		return func(s *v1alpha1.LiStatefulSetSpec) {
			s.Template.Raw = []byte(`{"metadata": {"annotations": {` + annotations + `}},
				"spec": {"containers": [{"name": "main", "image": "app:1"}], "volumes": [{"name": "tmp", ` + volume + `}]}}`)
		}
	}
	denyAll := func(s *v1alpha1.LiStatefulSetSpec) { s.Eviction = &v1alpha1.Eviction{PDB: v1alpha1.PDBDenyAll} }
	const inMemory, onDisk = `"emptyDir": {"medium": "Memory"}`, `"emptyDir": {}`
	for name, c := range map[string]struct {
		change func(*v1alpha1.LiStatefulSetSpec)
		want   string
	}{
		"by default":                {func(*v1alpha1.LiStatefulSetSpec) {}, "true"},
		"the template forbids it":   {template(`"`+key+`": "false"`, inMemory), "false"},
		"a volume in memory":        {template("", inMemory), "true"},
		"a volume on the disk":      {template("", onDisk), ""},
		"a path of the host":        {template("", `"hostPath": {"path": "/data"}`), ""},
		"a volume that may be lost": {template(`"`+key+`-local-volumes": "logs,tmp"`, onDisk), "true"},
		"DenyAll":                   {denyAll, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newSmallWorld(t).startsWith(1, c.change)
			require.Equal(t, c.want, w.pod("db-0").Annotations[key])
		})
	}

	t.Run("a Pod that runs already", func(t *testing.T) {
		w := newSmallWorld(t).threeUp()
		before, pod := w.uids(), w.pod("db-0")
		delete(pod.Annotations, key)
		require.NoError(t, w.Update(t.Context(), pod))
		w.until("the annotation", func() bool { return w.pod("db-0").Annotations[key] == "true" })
		require.Equal(t, before, w.uids())
	})
}
