package memory

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAllowance(t *testing.T) {
	t.Run("spend", func(t *testing.T) {
		a := AllowanceOf(Allow(t.Context()))
		require.ErrorIs(t, a.Spend(Most+1), errSpent)
		require.NoError(t, a.Spend(Most))
		require.ErrorIs(t, a.Spend(1), errSpent)
	})
	t.Run("borrow", func(t *testing.T) {
		a := AllowanceOf(Allow(t.Context()))
		giveBack, err := a.Borrow(t.Context(), mostLent)
		require.NoError(t, err)
		short, cancel := context.WithTimeout(t.Context(), Interval)
		defer cancel()
		_, err = a.Borrow(short, 1)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		giveBack()
		_, err = a.Borrow(t.Context(), mostLent)
		require.NoError(t, err)
	})
}
