package screen

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
	"assent.dev/assent/operator/internal/plugin/report"
	"assent.dev/assent/operator/internal/plugin/scan"
)

func TestTypeAndCause(t *testing.T) {
	require.Equal(t, "update (canary)", typeAndCause(v1alpha1.Deployment, v1alpha1.CauseCanary, ""))
	require.Equal(t, "restart", typeAndCause(v1alpha1.Deployment, v1alpha1.CauseRestart, ""))
	require.Equal(t, "swap (maintenance n1)", typeAndCause(v1alpha1.SwapPods, v1alpha1.CauseMaintenance, "n1"))
}

func TestRoleName(t *testing.T) {
	t.Run("column", func(t *testing.T) {
		steps := []report.Step{{Pod: "db-0", Role: "leader"}, {Pod: "db-1", Role: "follower"}, {Pod: "db-2", Role: "unhealthy"}}
		for policy, want := range map[string]string{"postgresql": `(?s)primary.*replica.*unhealthy`, "etcd": `(?s)leader.*follower.*unhealthy`} {
			require.Regexp(t, want, Preview(&report.Preview{Applications: []report.Application{{Policy: "db-guard", Bundle: policy, Steps: steps}}}, Style{Limit: len(steps)}))
		}
	})
	t.Run("policies are shipped", func(t *testing.T) {
		shipped, err := scan.Shipped()
		require.NoError(t, err)
		for policy := range roleNames {
			require.NotNil(t, shipped.Named(policy), policy)
		}
	})
}
