package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/proto/telemetry/buildinfo"
)

func TestTheVersionFlagNeedsNoACMAndNoCluster(t *testing.T) {
	var out strings.Builder
	cmd, _ := newCommand()
	cmd.SetArgs([]string{"--version"})
	cmd.SetOut(&out)
	require.NoError(t, cmd.ExecuteContext(t.Context()))
	require.Equal(t, "operator version "+buildinfo.Version()+"\n", out.String())
}
