package screen

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestTypeAndCause(t *testing.T) {
	require.Equal(t, "update (canary)", typeAndCause(v1alpha1.Deployment, v1alpha1.CauseCanary, ""))
	require.Equal(t, "restart", typeAndCause(v1alpha1.Deployment, v1alpha1.CauseRestart, ""))
	require.Equal(t, "swap (maintenance n1)", typeAndCause(v1alpha1.SwapPods, v1alpha1.CauseMaintenance, "n1"))
}
