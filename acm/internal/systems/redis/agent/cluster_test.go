package agent

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/utils/clock"

	"assent.dev/assent/acm/internal/systems/common/bound/boundtest"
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

func TestAwaitTakeOver(t *testing.T) {
	t.Run("stops when the context is canceled", func(t *testing.T) {
		a := &clusterAgent{}
		a.o.Clock = clock.RealClock{}
		a.o.Server = boundtest.Serve(t, func(net.Conn) error { return nil })
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		err := a.awaitTakeOver(ctx, "redis-1:6379")
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorContains(t, err, "waiting for the replica redis-1:6379 to take over", "it does not poll until failoverWithin has passed")
	})
}
