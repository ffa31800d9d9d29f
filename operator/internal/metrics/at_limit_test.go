package metrics

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAtLimit(t *testing.T) {
	t.Run("codes", func(t *testing.T) {
		c := &codes{}
		for i := range maxCodes {
			require.Equal(t, fmt.Sprint("x.", i), c.labelValue(fmt.Sprint("x.", i)))
		}
		require.Equal(t, otherCode, c.labelValue("x.more"))
	})
	t.Run("length of a code", func(t *testing.T) {
		c, longest := &codes{}, strings.Repeat("x", maxCodeLength)
		require.Equal(t, longest, c.labelValue(longest))
		require.Equal(t, otherCode, c.labelValue(longest+"x"))
	})
}
