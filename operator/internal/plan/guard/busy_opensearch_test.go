package guard

import (
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestOpenSearchsOperator2IsBusy(t *testing.T) {
	isBusy := func(component, status string) bool {
		cluster := &unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "opensearch.opster.io/v1", "kind": "OpenSearchCluster",
			"status": map[string]any{"phase": "RUNNING", "componentsStatus": []any{map[string]any{"component": component, "status": status}}},
		}}
		return vetoOfOwner(Owner{Chain: []*unstructured.Unstructured{cluster}}, nil) != nil
	}
	require.True(t, isBusy("Upgrader", "Upgrading"))
	require.True(t, isBusy("Restarter", "InProgress"))
	require.False(t, isBusy("Upgrader", "Upgraded"))
	require.False(t, isBusy("Restarter", "Finished"))
}
