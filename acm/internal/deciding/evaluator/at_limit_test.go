package evaluator

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/acm/internal/model/contract"
)

func TestAtLimit(t *testing.T) {
	t.Run("reads", func(t *testing.T) {
		r := &contract.Reads{}
		for range contract.MostReads {
			r.Add(nil, nil)
		}
		require.Zero(t, r.Lost)
		r.Add(nil, nil)
		require.Equal(t, []int{contract.MostReads, 1}, []int{len(r.List), r.Lost})
	})
}
