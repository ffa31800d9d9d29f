package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/internal/plugin/change"
)

func TestAtLimit(t *testing.T) {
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
