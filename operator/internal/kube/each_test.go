package kube

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEach(t *testing.T) {
	t.Run("sequential stops at the first error", func(t *testing.T) {
		bad := errors.New("refused")
		var done []int
		err := Each(5, 1, func(i int) error {
			done = append(done, i)
			if i == 2 {
				return bad
			}
			return nil
		})
		require.ErrorIs(t, err, bad)
		require.Equal(t, []int{0, 1, 2}, done)
		require.NoError(t, Each(0, 1, nil))
	})

	t.Run("parallel stays within the limit", func(t *testing.T) {
		first, second := errors.New("first"), errors.New("second")
		var now, peak, done atomic.Int32
		met := make(chan struct{})
		meet := sync.OnceFunc(func() { close(met) })
		err := Each(9, 3, func(i int) error {
			defer now.Add(-1)
			if n := now.Add(1); n > peak.Load() {
				peak.Store(n)
			}
			if i < 3 { // the first three can only end together
				if now.Load() == 3 {
					meet()
				}
				<-met
			}
			done.Add(1)
			switch i {
			case 4:
				return first
			case 7:
				return second
			}
			return nil
		})
		require.ErrorIs(t, err, first)
		require.ErrorIs(t, err, second)
		require.EqualValues(t, 9, done.Load())
		require.EqualValues(t, 3, peak.Load())
		require.NoError(t, Each(0, 3, nil))
	})
}
