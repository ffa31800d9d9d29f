package main

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/released"
)

func TestEveryReleasedFlagIsStillTaken(t *testing.T) {
	cmd, _ := newCommand()
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = false }) // the help leaves out a flag that is only kept for old manifests
	released.RequireKept(t, "operator-flags", released.Flags(func(args ...string) string {
		sub, _, err := cmd.Find(args)
		require.NoError(t, err)
		return sub.UsageString()
	}))
}
