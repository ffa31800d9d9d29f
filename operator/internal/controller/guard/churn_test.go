package guard

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyANamespaceThatChurnsWaits(t *testing.T) {
	var c churn
	now := time.Unix(0, 0)
	for range churnBurst {
		now = now.Add(churnPause)
		c.noteDeletion("loop", now)
	}
	require.Equal(t, coalesceFor, c.gatherFor("loop", now), "at the limit")
	c.noteDeletion("loop", now)
	require.Equal(t, churnGather, c.gatherFor("loop", now.Add(churnPause)))
	require.Equal(t, coalesceFor, c.gatherFor("other", now))

	now = now.Add(churnPause + 1)
	require.Equal(t, coalesceFor, c.gatherFor("loop", now), "after a pause")
	c.noteDeletion("loop", now)
	require.Equal(t, coalesceFor, c.gatherFor("loop", now), "a streak that is over is forgotten")
}
