package report

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMigrateTrialCounts(t *testing.T) {
	const stored = `
metadata: {namespace: shop, name: db}
status: {wouldHold: {deferred: 2, denied: 1}}`
	set := &v1alpha1.LiStatefulSet{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), set))
	var trial Trial
	trial.addPolicy(&v1alpha1.Policy{}, []*v1alpha1.LiStatefulSet{set})
	require.Len(t, trial.Lacks, 1)
	require.Contains(t, trial.Lacks[0], "recorded for shop/db")
}
