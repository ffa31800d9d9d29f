//go:build integration

package v1alpha1_test

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

// edges are values at which a schema and a Go type may disagree.
func edges(s *apiextensionsv1.JSONSchemaProps) []any {
	numbers := []any{int64(math.MaxInt32) + 1, int64(math.MinInt32) - 1, int64(math.MaxInt64), json.Number("9223372036854775808"), json.Number("1e30")}
	switch {
	case s.XIntOrString:
		return append(numbers, "1e0.5", "1e.5", "1e99999999999999999999", ".")
	case s.Type == "integer":
		return numbers
	case s.Format == "date-time":
		return []any{"2026-01-05t12:00:00z", "2026-01-05T12:00:00Z", "2026-01-05T12:00:00.5Z", "2026-01-05T12:00:00x5Z", "2026-01-05T12:00:00+99:99"}
	}
	return nil
}

// eachEdge calls try with an object that has nothing but one such value, and with that value's path as the API server writes it.
func eachEdge(s *apiextensionsv1.JSONSchemaProps, path string, try func(path string, value any)) {
	for _, value := range edges(s) {
		try(path, value)
	}
	within := func(name string, of *apiextensionsv1.JSONSchemaProps) {
		eachEdge(of, strings.TrimPrefix(path+"."+name, "."), func(path string, value any) { try(path, map[string]any{name: value}) })
	}
	for name, property := range s.Properties {
		within(name, &property)
	}
	if s.AdditionalProperties != nil && s.AdditionalProperties.Schema != nil {
		within("storage", s.AdditionalProperties.Schema)
	}
	if s.Items != nil {
		eachEdge(s.Items.Schema, path+"[0]", func(path string, value any) { try(path, []any{value}) })
	}
}

// One stored object that cannot be decoded would end the operator's watch of its kind, for all teams.
func TestEachCRDRefusesWhatItsGoTypeCannotDecode(t *testing.T) {
	c, _ := withCRDs(t)
	scheme := runtime.NewScheme()
	require.NoError(t, v1alpha1.AddToScheme(scheme))
	for base := range bases {
		t.Run(base, func(t *testing.T) {
			stored := build(t, base, nil)
			require.NoError(t, c.Create(t.Context(), stored))
			tried := 0
			eachEdge(schemaOf(t, stored.GetKind()), "", func(path string, value any) {
				raw, err := json.Marshal(value)
				require.NoError(t, err)
				typed, err := scheme.New(stored.GroupVersionKind())
				require.NoError(t, err)
				if json.Unmarshal(raw, typed) == nil {
					return
				}
				tried++
				patch := client.RawPatch(types.MergePatchType, raw)
				if strings.HasPrefix(path, "status") {
					err = c.Status().Patch(t.Context(), stored.DeepCopy(), patch, client.DryRunAll)
				} else {
					err = c.Patch(t.Context(), stored.DeepCopy(), patch, client.DryRunAll)
				}
				// The object may lack other fields, so the refusal has to be about this one.
				if err == nil || !strings.Contains(err.Error(), path+": Invalid value") && !strings.Contains(err.Error(), " in "+path) {
					t.Errorf("%s is not refused in %s: %.300v", path, raw, err)
				}
			})
			require.Positive(t, tried)
		})
	}
}

func schemaOf(t *testing.T, kind string) *apiextensionsv1.JSONSchemaProps {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(crdDir, "bases", "*.yaml"))
	require.NoError(t, err)
	crds := make([]apiextensionsv1.CustomResourceDefinition, len(files))
	for i, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.NoError(t, yaml.Unmarshal(text, &crds[i]))
	}
	at := slices.IndexFunc(crds, func(crd apiextensionsv1.CustomResourceDefinition) bool { return crd.Spec.Names.Kind == kind })
	return crds[at].Spec.Versions[0].Schema.OpenAPIV3Schema
}

func TestAQuantityThatWouldTakeLongToParseIsRefused(t *testing.T) {
	c, _ := withCRDs(t)
	sized := func(size string) *unstructured.Unstructured {
		return build(t, "set", set("spec.volumeClaimTemplates", claimTemplates(size)))
	}
	for _, size := range []string{"1Gi", "1.5Ti", ".5G", "12e9", "1E+12"} {
		require.NoError(t, c.Create(t.Context(), sized(size), client.DryRunAll), size)
	}
	require.ErrorContains(t, c.Create(t.Context(), sized("1e-999999999"), client.DryRunAll), "requests.storage")
}
