package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRowsRaiseTheCPULimit(t *testing.T) {
	limitAfter := func(reads ...int) time.Duration {
		l := &limiter{usualCPU: time.Second, maxCPU: time.Second}
		for _, rows := range reads {
			l.allowForRows(rows)
		}
		return l.maxCPU
	}
	require.Equal(t, time.Second, limitAfter(499, 499), "reading a list again earns nothing")
	require.Equal(t, 2*time.Second, limitAfter(500, 1))
	require.Equal(t, MaxCPUFactor*time.Second, limitAfter(1_000_000))
}
