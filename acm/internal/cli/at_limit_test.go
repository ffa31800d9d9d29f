package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAtLimit(t *testing.T) {
	t.Run("expires-after", func(t *testing.T) {
		check := func(d time.Duration) error {
			return (&serveOptions{expiresAfter: d, evaluationCPULimit: time.Second}).validate()
		}
		require.NoError(t, check(maxExpiresAfter))
		require.ErrorContains(t, check(maxExpiresAfter+time.Second), "want at most 10m0s")
	})
}
