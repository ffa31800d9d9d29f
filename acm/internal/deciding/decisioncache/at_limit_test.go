package decisioncache

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
)

func TestAtLimit(t *testing.T) {
	t.Run("decisions of a pod", func(t *testing.T) {
		c := New(nil, MostBytes)
		for i := range mostOfPod + 1 {
			c.Decided(entry(i, "update", "a", decision.Defer, fmt.Sprint("own.reason", i)))
			require.Len(t, c.Timeline(ledger, "a"), min(i+1, mostOfPod))
		}
		require.Equal(t, "1", c.Timeline(ledger, "a")[mostOfPod-1].ID, "the oldest has gone")
	})
}
