package controlplane

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNeighborVersions(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("binaries", "neighbors", "go.mod"))
	require.NoError(t, err)
	for _, p := range neighbors {
		require.Contains(t, string(text), "sigs.k8s.io/"+p.name+" "+p.version+"\n")
	}
}
