package decisioncache

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/decision"
)

func TestAtLimit(t *testing.T) {
	t.Run("decisions of a pod", func(t *testing.T) {
		c := New(nil, MaxBytes)
		for i := range maxOfPod + 1 {
			c.Decided(entry(i, "update", "a", decision.Defer, fmt.Sprint("own.reason", i)))
			require.Len(t, c.Timeline(ledger, "a"), min(i+1, maxOfPod))
		}
		require.Equal(t, "1", c.Timeline(ledger, "a")[maxOfPod-1].ID, "the oldest has gone")
	})
}
