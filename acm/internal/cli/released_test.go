package cli

import (
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/released"
)

func printed(args ...string) string {
	_, out := acm(args...)
	return out
}

func TestBundlesWrittenForTheReleasedACMGetTheSameVerdicts(t *testing.T) {
	got, err := released.Verdicts(printed, "../../../test/harness/released/testdata", t.TempDir())
	require.NoError(t, err)
	released.RequireKept(t, "verdicts", got)
}

func TestEveryReleasedCommandAndFlagIsStillTaken(t *testing.T) {
	root := rootCommand(Env{})
	eachCommand(root, func(cmd *cobra.Command) { // the help leaves out a flag that is only kept for old manifests
		cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = false })
	})
	released.RequireKept(t, "acm-flags", released.Flags(func(args ...string) string {
		cmd, _, err := root.Find(args)
		require.NoError(t, err)
		return cmd.UsageString()
	}))
}
