package evaluator

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAtLimit(t *testing.T) {
	t.Run("reads", func(t *testing.T) {
		r := &Reads{}
		for range MostReads {
			r.Add(nil, nil)
		}
		require.Zero(t, r.Lost)
		r.Add(nil, nil)
		require.Equal(t, []int{MostReads, 1}, []int{len(r.List), r.Lost})
	})
}
