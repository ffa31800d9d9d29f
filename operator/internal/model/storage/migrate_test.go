package storage

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMigrateNodeLocal(t *testing.T) {
	const stored = `
metadata: {name: db-1}
spec: {set: db, index: 1, claims: [{name: data}, {name: log}]}
status: {node: n1, nodeBound: true, nodeLocal: true}`
	s := &v1alpha1.StatefulPod{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), s))
	require.Equal(t, []string{"data-db-1", "log-db-1"}, LocalPVCs(s))
}
