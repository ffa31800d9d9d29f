package wouldhold

import (
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestMigrateLast(t *testing.T) {
	const stored = `
deferred: 1
last: [{pod: db-1, podUID: "1", type: disruption, verdict: defer}]`
	sum := &v1alpha1.WouldHold{}
	require.NoError(t, yaml.UnmarshalStrict([]byte(stored), sum))
	repeated := &Step{ObservedStep: sum.Last[0], ID: "1"}
	require.True(t, repeated.wouldWait())
	require.True(t, countStep(sum, repeated, v1alpha1.StepHeld))
	require.EqualValues(t, 1, sum.Deferred)
	require.Len(t, sum.Last, 1)
}
