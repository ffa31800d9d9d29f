package memory

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAllowance(t *testing.T) {
	t.Run("spend", func(t *testing.T) {
		a := AllowanceOf(Allow(t.Context()))
		require.ErrorIs(t, a.Spend(MaxBytes+1), errSpent)
		require.NoError(t, a.Spend(MaxBytes))
		require.ErrorIs(t, a.Spend(1), errSpent)
	})
}
