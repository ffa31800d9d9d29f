package listatefulset

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestPDBGrowsWithThePodsThatAreAwayWithTheirZone(t *testing.T) {
	in := set("db", 9, "a").edit(func(s *v1alpha1.LiStatefulSetSpec) { s.AtOnce = v1alpha1.AtOnceZone }).settle().Input
	require.EqualValues(t, 8, minAvailable(in), "at rest, a PDB could not tell the zones apart")

	for i, zone := range []string{"a", "a", ""} {
		in.StatefulPods[i].Spec.State = v1alpha1.Stopped
		in.StatefulPods[i].Spec.Grant = &v1alpha1.Grant{Zone: zone}
	}
	require.EqualValues(t, 6, minAvailable(in))

	in.Set.Spec.Eviction = &v1alpha1.Eviction{Unanswered: v1alpha1.UnansweredPDB}
	require.EqualValues(t, 8, minAvailable(in), "the PDB decides alone while the operator is down")
}
