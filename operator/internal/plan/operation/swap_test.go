package operation

import (
	"testing"

	"github.com/stretchr/testify/require"

	"assent.dev/assent/operator/api/v1alpha1"
)

// A leader that does not know of its end yet may write the replacement after the next leader has taken the lock back.
func TestSwapWithLateReplacement(t *testing.T) {
	w := app().set("db", 2, "r1").running("db", "r1", 0, 1).fail("db-1")
	late := w.statefulPod("db-1")
	late.Status = v1alpha1.StatefulPodStatus{}
	late.Spec.Grant = &v1alpha1.Grant{Operation: "swap", Type: v1alpha1.SwapPods, Stage: v1alpha1.StageAdd, Decision: "d1", Session: "s0"}
	v := view{
		side: side{statefulPod: w.statefulPod("db-0"), pod: w.pod("db-0")}, replacement: side{statefulPod: late},
		operation: "swap", kind: v1alpha1.SwapPods, desiredChange: changeDesired, session: "s1", now: noon,
	}
	withoutPod := statusOfView(v)
	require.Equal(t, todoRevokeGrant, withoutPod.todo)
	require.True(t, withoutPod.forReplacement)

	v.replacement.pod = w.pod("db-1")
	require.Equal(t, status{state: v1alpha1.Verifying, stage: v1alpha1.StageAdd, forReplacement: true}, statusOfView(v))
}
