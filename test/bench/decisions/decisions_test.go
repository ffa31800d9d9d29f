//go:build integration

package decisions

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A benchmark whose peers answer another question measures nothing: each call here errs unless the answer is the right one.
func TestEveryPeerAnswersTheSameQuestion(t *testing.T) {
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	report, err := Run(t.Context(), Options{Root: root, Dir: t.TempDir(), Length: time.Millisecond, Pods: 100, Shards: 1000, Out: t.Output()})
	require.NoError(t, err)
	for _, row := range report.Rows {
		require.Positive(t, row.PerSecond, "%s by %s", row.What, row.By)
	}
	require.NotEmpty(t, report.Targets)
	for _, target := range report.Targets {
		require.True(t, target.Have > 0 || target.Unit == " MB", "%s was not measured", target.What)
	}
	require.NoError(t, report.Print(t.Output()))
}
