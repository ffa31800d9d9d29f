package memory

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScaled(t *testing.T) {
	for limit, want := range map[int64]int{math.MaxInt64: MaxBytes, shippedLimit / 2: MaxBytes, shippedLimit: MaxBytes, 2 * shippedLimit: 2 * MaxBytes} {
		require.Equal(t, want, scaledTo(limit, MaxBytes), "GOMEMLIMIT=%d", limit)
	}
}

func TestRefund(t *testing.T) {
	pool := &Pool{}
	ctx, end := pool.Allow(t.Context(), "shop")
	defer end()
	for range 3 {
		require.NoError(t, AllowanceOf(ctx).Spend(MaxBytes))
		AllowanceOf(ctx).Refund(MaxBytes)
	}
	require.Zero(t, AllowanceOf(ctx).Spent())
}
