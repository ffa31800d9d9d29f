package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/test/harness/released"
)

func TestEveryReleasedFlagIsStillTaken(t *testing.T) {
	cmd, _ := newCommand()
	released.RequireKept(t, "operator-flags", released.Flags(func(args ...string) string {
		sub, _, err := cmd.Find(args)
		require.NoError(t, err)
		// The help of 0.1.0 has another name for the same values, as TestNamespaceFlag shows.
		return strings.Replace(sub.UsageString(), "--namespace strings", "--namespace string", 1)
	}))
}
