//go:build integration

package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// built is what the real kubectl builds from config/all, with the release's version and images put in as text.
func (s *shell) built() []*object {
	objects := s.objects(`kubectl kustomize config/all | sed -E 's|(app.kubernetes.io/version): dev$|\1: 1.2.3|
		s|image: assent/(.*):dev@sha256:0+$|image: registry.example.com/assent/\1:1.2.3|'`)
	for _, o := range objects {
		if strings.HasPrefix(o.GetKind(), "ValidatingAdmissionPolicy") {
			o.SetNamespace("") // kubectl's kustomize gives these kinds a namespace, which the API server ignores.
		}
	}
	return objects
}

func requireSame(t *testing.T, want, have []*object) {
	t.Helper()
	byName := func(objects []*object) map[string]fields {
		all := map[string]fields{}
		for _, o := range objects {
			all[o.GetKind()+" "+o.GetNamespace()+"/"+o.GetName()] = o.Object
		}
		require.Len(t, all, len(objects), "an object is there twice")
		return all
	}
	wanted, had := byName(want), byName(have)
	require.Equal(t, slices.Sorted(maps.Keys(wanted)), slices.Sorted(maps.Keys(had)))
	for name := range wanted {
		require.Equal(t, wanted[name], had[name], name)
	}
}

func without(objects []*object, kinds ...string) []*object {
	return slices.DeleteFunc(slices.Clone(objects), func(o *object) bool { return slices.Contains(kinds, o.GetKind()) })
}

func TestTheOneFileHasWhatKubectlBuildsAndTheVersionOutsideSelectors(t *testing.T) {
	s := newShell(t).withPackages()
	objects := s.objects("cat bin/packages/install.yaml")
	requireSame(t, s.built(), objects)
	for _, o := range objects {
		require.Equal(t, "1.2.3", o.GetLabels()[versionLabel], o.GetName())
		if o.GetKind() == "Deployment" {
			labels, _, err := unstructured.NestedStringMap(o.Object, "spec", "template", "metadata", "labels")
			require.NoError(t, err)
			require.Equal(t, "1.2.3", labels[versionLabel], o.GetName())
			unstructured.RemoveNestedField(o.Object, "spec", "template", "metadata")
		}
		unstructured.RemoveNestedField(o.Object, "metadata")
		rest, err := marshalDocuments(o)
		require.NoError(t, err)
		require.NotContains(t, rest, versionLabel, "a %s has the version elsewhere", o.GetKind())
	}
}

func TestWritingAgainGivesTheSameBytesAndRemovesOnlyItsOwnOldFiles(t *testing.T) {
	s, again := newShell(t).withPackages(), t.TempDir()
	s.must("cd '" + again + "'; mkdir -p chart/templates olm/manifests; touch chart/templates/old.yaml olm/manifests/old.yaml mine")
	require.NoError(t, Write(root, again, release))
	require.NoError(t, os.Remove(filepath.Join(again, "mine")))
	s.must("diff -r bin/packages '" + again + "' >&2")
}

func TestAVersionMayBeginWithVAndATagMayBeANumber(t *testing.T) {
	s := newShell(t)
	require.NoError(t, Write(root, s.packages, Options{Version: "v1.2.3-rc.1", Repository: "localhost:5000", Tag: "1.10"}))
	require.Contains(t, s.must("cat bin/packages/chart/Chart.yaml"), "\nversion: \"1.2.3-rc.1\"\n")
	s.must("grep -x '  version: 1.2.3-rc.1' bin/packages/olm/manifests/assent.v1.2.3-rc.1.clusterserviceversion.yaml")
	s.must("grep 'app.kubernetes.io/version: v1.2.3-rc.1$' bin/packages/install.yaml; grep 'image: localhost:5000/acm:1.10$' bin/packages/install.yaml")
}

func TestBadOptionsAreRefusedBeforeAnythingIsWritten(t *testing.T) {
	for message, o := range map[string]Options{
		`version "dev": Helm and OLM need a semantic version`: {"dev", "assent", "dev"},
		`version "1.2.3+dirty": it becomes a label`:           {"1.2.3+dirty", "assent", "dev"},
		`repository "https://example.com": want a host`:       {"1.2.3", "https://example.com", "dev"},
		`repository "": want a host`:                          {"1.2.3", "", "dev"},
		`tag "a/b": want at most 128`:                         {"1.2.3", "assent", "a/b"},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		require.ErrorContains(t, Write(root, dir, o), message)
		require.NoDirExists(t, dir)
	}
	require.ErrorContains(t, Write(t.TempDir(), t.TempDir(), release), "config/, which is in the root of the repository")
}
