package listatefulset

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTransientDelayLeft(t *testing.T) {
	m, begin := &setState{}, time.Unix(1000, 0)
	require.Equal(t, 2*time.Second, m.transientDelayLeft(begin, true))
	require.Equal(t, time.Second, m.transientDelayLeft(begin.Add(time.Second), true), "further changes do not extend the wait")
	require.Zero(t, m.transientDelayLeft(begin.Add(3*time.Second), true))
	require.Zero(t, m.transientDelayLeft(begin.Add(4*time.Second), false))
	require.Equal(t, 2*time.Second, m.transientDelayLeft(begin.Add(5*time.Second), true))
}
