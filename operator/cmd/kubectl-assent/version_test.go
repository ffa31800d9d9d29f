package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/proto/telemetry/buildinfo"
)

func TestVersionNeedsNoCluster(t *testing.T) {
	var out, said strings.Builder
	args := []string{"kubectl-assent", "version", "--kubeconfig", filepath.Join(t.TempDir(), "missing")}
	require.Zero(t, run(t.Context(), args, &plugin{out: &out, err: &said}), said.String())
	require.Equal(t, "kubectl-assent "+buildinfo.Version()+"\n", out.String())
}
