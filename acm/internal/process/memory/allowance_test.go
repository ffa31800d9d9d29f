package memory

import (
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
}
