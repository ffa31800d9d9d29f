package await

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Minute)
		defer cancel()
		c := clock.RealClock{} // the bubble's
		began := c.Now()
		require.True(t, Sleep(ctx, c, time.Hour))
		require.Equal(t, time.Hour, c.Since(began))
		require.False(t, Sleep(ctx, c, time.Hour))
		require.Equal(t, 90*time.Minute, c.Since(began))
	})
}

func TestToken(t *testing.T) {
	tokens := make(chan struct{}, 1)
	ctx, cancel := context.WithCancel(t.Context())
	require.True(t, Token(ctx, tokens))
	cancel()
	require.False(t, Token(ctx, tokens))
	require.Len(t, tokens, 1, "the first caller keeps its token")
}
