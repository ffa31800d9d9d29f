//go:build integration

package install_test

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The ConfigMaps, seen through the mounts of the ACM's Deployment, are the bundles of the repository: every
// file that counts, and nothing else.
func TestWhatTheACMMountsIsWhatTheRepositoryHolds(t *testing.T) {
	objects := build(t, "default")
	mounted := map[string]string{}
	mountRoot := t.TempDir()
	mountBundles(t, objects, mountRoot)
	require.NoError(t, filepath.WalkDir(mountRoot, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(mountRoot, p)
		if err != nil {
			return err
		}
		// Without the folder through which the kubelet swaps versions: <bundle>/..v1/<file>.
		if _, below, ok := strings.Cut(rel, "/..v1/"); ok {
			raw, err := os.ReadFile(p)
			mounted[path.Join(strings.Split(rel, "/")[0], below)] = string(raw)
			return err
		}
		return nil
	}))

	wanted := map[string]string{}
	source := filepath.Join(repository, "bundles")
	require.NoError(t, filepath.WalkDir(source, func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(source, p)
		if err != nil {
			return err
		}
		if !strings.Contains(rel, "/") || strings.HasSuffix(rel, ".md") {
			return nil
		}
		// A later bundle is mounted under a prefix, so that it yields to a platform's own bundle of that name.
		if name, _, _ := strings.Cut(rel, "/"); mounted["shipped-"+name+"/.manifest"] != "" {
			rel = "shipped-" + rel
		}
		raw, err := os.ReadFile(p)
		wanted[filepath.ToSlash(rel)] = string(raw)
		return err
	}))
	require.Equal(t, wanted, mounted, "run make generate, which lists the files of every bundle")
}

// mountBundles writes the ACM's volumes below root/<bundle>, in the layout in which the kubelet keeps them. With names, it leaves the other bundles out.
func mountBundles(t *testing.T, objects []*unstructured.Unstructured, root string, only ...string) {
	t.Helper()
	content := map[string]map[string]string{}
	for _, c := range each[corev1.ConfigMap](t, objects, "ConfigMap") {
		content[c.Name] = c.Data
	}
	pod := deployment(t, objects, "assent-acm").Spec.Template.Spec
	volumes := map[string]*corev1.ProjectedVolumeSource{}
	for _, v := range pod.Volumes {
		volumes[v.Name] = v.Projected
	}
	for _, m := range pod.Containers[0].VolumeMounts {
		bundle, ok := strings.CutPrefix(m.MountPath, "/bundles/")
		if !ok || (len(only) > 0 && !slices.Contains(only, bundle)) {
			continue
		}
		require.NotNil(t, volumes[m.Name], "volume %s", m.Name)
		files := map[string]string{}
		for _, s := range volumes[m.Name].Sources {
			maps.Copy(files, projected(t, content[s.ConfigMap.Name], s.ConfigMap.Items))
		}
		writeVolume(t, filepath.Join(root, bundle), files)
	}
}

// projected gives a ConfigMap's texts by path: the items' when there are any, else the keys.
func projected(t *testing.T, content map[string]string, items []corev1.KeyToPath) map[string]string {
	t.Helper()
	if len(items) == 0 {
		return content
	}
	files := map[string]string{}
	for _, item := range items {
		text, ok := content[item.Key]
		require.True(t, ok, "key %s", item.Key)
		files[item.Path] = text
	}
	return files
}

func writeVolume(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		full := filepath.Join(dir, "..v1", name)
		require.NoError(t, os.MkdirAll(filepath.Dir(full), 0o755))
		require.NoError(t, os.WriteFile(full, []byte(text), 0o600))
	}
	require.NoError(t, os.Symlink("..v1", filepath.Join(dir, "..data")))
	entries, err := os.ReadDir(filepath.Join(dir, "..v1"))
	require.NoError(t, err)
	for _, e := range entries {
		require.NoError(t, os.Symlink(filepath.Join("..data", e.Name()), filepath.Join(dir, e.Name())))
	}
}
