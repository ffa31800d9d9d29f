package evaluator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
)

func TestAtLimit(t *testing.T) {
	t.Run("reads", func(t *testing.T) {
		r := &contract.Reads{}
		for range contract.MaxReads {
			r.Add(nil, nil)
		}
		require.Zero(t, r.Lost)
		r.Add(nil, nil)
		require.Equal(t, []int{contract.MaxReads, 1}, []int{len(r.List), r.Lost})
	})
}
