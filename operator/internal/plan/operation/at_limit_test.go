package operation

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAtLimit(t *testing.T) {
	t.Run("avoided nodes", func(t *testing.T) {
		var nodes []string
		for i := range maxAvoided {
			nodes = withAvoidedNode(nodes, fmt.Sprint("n", i))
		}
		require.Len(t, nodes, maxAvoided)
		require.Equal(t, append(nodes[1:], "more"), withAvoidedNode(nodes, "more"))
	})
}
