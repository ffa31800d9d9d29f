package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/internal/plugin/change"
)

func TestAtLimit(t *testing.T) {
	t.Run("file", func(t *testing.T) {
		read := func(bytes int) error {
			const set = `{"apiVersion": "apps/v1", "kind": "StatefulSet"`
			_, err := change.Manifests(strings.NewReader(set+strings.Repeat(" ", bytes-len(set)-1)+"}"), change.SetKinds)
			return err
		}
		require.NoError(t, read(change.LargestFile))
		require.ErrorContains(t, read(change.LargestFile+1), "larger than 16 MiB")
	})
	t.Run("reason", func(t *testing.T) {
		// The duration is checked next. Its absence ends the command before it needs a cluster.
		override := func(bytes int) error {
			_, err := change.Editor{}.Override(t.Context(), nil, change.Override{Force: "db-0-dep-1", Reason: strings.Repeat("x", bytes)})
			return err
		}
		require.ErrorContains(t, override(500), "--for: ")
		require.ErrorContains(t, override(501), "--reason: say why in 1 to 500 bytes")
	})
}
