package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/systems/redis/client"
)

func TestEachMasterHasItsShareOfTheSlots(t *testing.T) {
	next := 0
	for i := range 3 {
		first, last := slotRange(i, 3)
		require.Equal(t, next, first)
		next = last + 1
	}
	require.Equal(t, client.AllSlots, next)
}
