package listatefulset

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

func TestPDBAllowsOnePodWhileAZoneIsAway(t *testing.T) {
	for name, eviction := range map[string]*v1alpha1.Eviction{
		"the installation's default": nil,
		"unanswered PDB":             {Unanswered: v1alpha1.UnansweredPDB},
		"unanswered Refuse":          {Unanswered: v1alpha1.UnansweredRefuse},
	} {
		t.Run(name, func(t *testing.T) {
			in := set("db", 9, "a").edit(func(s *v1alpha1.LiStatefulSetSpec) { s.AtOnce = v1alpha1.AtOnceZone }).settle().Input
			in.Set.Spec.Eviction = eviction
			for i := range 3 {
				in.StatefulPods[i].Spec.State = v1alpha1.Stopped
				in.StatefulPods[i].Spec.Grant = &v1alpha1.Grant{Zone: "a"}
			}
			require.EqualValues(t, 8, minAvailable(in))
		})
	}
}

// The PDB asks for no more pods than there are, or KubePdbNotEnoughHealthyPods would fire outside every window.
func TestPDBClosesWhileDrainsWait(t *testing.T) {
	in := set("db", 3, "a").settle().Input
	in.Set.Status.DrainsWaitFor = "window.closed"
	p := Make(in)
	require.Equal(t, 3, p.PDB.Spec.MinAvailable.IntValue())
	require.Equal(t, "window.closed", p.Status.DrainsWaitFor)
	require.Contains(t, planPDB(in).evictionGuarded.Message, "a drain would wait with window.closed")
}
