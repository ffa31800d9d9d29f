package statefulpod

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"assent.dev/assent/operator/api/v1alpha1"
)

// nodeGone: there is proof that the node runs nothing anymore.
func (l *look) nodeGone(local bool) *look {
	l.NodeGone, l.Reach, l.StatefulPod.Status.Node = true, &Reach{NodeBound: local, NodeLocal: local}, "n1"
	if local {
		l.Reach.Local = []string{"data-db-0"}
	}
	return l
}

func TestNothingIsForcedWithoutProofThatTheNodeIsGone(t *testing.T) {
	for name, c := range map[string]struct {
		l    *look
		verb Verb
	}{
		"terminating, no proof":                             {statefulPod().pod("u1", "r1", terminating), Nothing},
		"terminating for hours, no proof":                   {later(statefulPod().pod("u1", "r1", terminating), 5*time.Hour), Nothing},
		"unreachable, no proof":                             {statefulPod().pod("u1", "r1", unready), Nothing},
		"terminating, proof":                                {statefulPod().pod("u1", "r1", terminating).nodeGone(true), ForcePod},
		"on its way as approved, proof":                     {statefulPod().granted(v1alpha1.ScaleIn, "u1").pod("u1", "r1", terminating).nodeGone(true), ForcePod},
		"lost, its data can be used elsewhere":              {statefulPod().pod("u1", "r1").nodeGone(false), ForcePod},
		"lost, its data is there":                           {statefulPod().pod("u1", "r1", unready).nodeGone(true), Nothing},
		"gone, its data can be used elsewhere":              {statefulPod().nodeGone(false), CreatePod},
		"gone, its data was on the node":                    {statefulPod().nodeGone(true), Nothing},
		"lost, and wanted gone: that is asked about":        {statefulPod().granted(v1alpha1.ScaleIn, "u1").pod("u1", "r1").nodeGone(true), DeletePod},
		"an update in place cannot be done there":           {updates().pod("u1", "r0", runs("a:1")).nodeGone(true), Nothing},
		"a stopped StatefulPod's Pod that nobody evaluated": {statefulPod().stopped().pod("u1", "r1").nodeGone(false), Nothing},
	} {
		p := Make(c.l.Input)
		require.Equal(t, c.verb, p.Verb, name)
	}
	require.Equal(t, "d1", Make(updates().pod("u1", "r0", runs("a:1")).nodeGone(true).Input).Status.Impossible, "so that the pod can be moved")
	p := Make(statefulPod().nodeGone(true).Input)
	require.Equal(t, "its volumes can only be used on node n1, which is gone; a swap moves the pod to another node, or it restarts when that node is back", p.Status.Message)
}

func later(l *look, by time.Duration) *look {
	l.Now = l.Now.Add(by)
	return l
}

func TestAPodPastItsGracePeriodSaysSinceWhenAndWhatHoldsIt(t *testing.T) {
	l := statefulPod().pod("u1", "r1", terminating)
	p := Make(l.Input)
	require.Nil(t, condition(p, v1alpha1.ConditionTerminating))
	require.Equal(t, 35*time.Second, p.Wake, "looked at again when its time is up")

	l.StatefulPod.Status = p.Status
	l.Pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "main", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	p = Make(later(l, 35*time.Second).Input)
	require.True(t, p.WriteStatus)
	require.Equal(t, "the Pod should have been gone by 2026-01-05 12:00:30 UTC, after a grace period of 30s: container main or its preStop hook "+
		"still runs, according to node n1; the operator does not force-delete a Pod that may still run: delete the Node, or taint it "+
		"node.kubernetes.io/out-of-service, if it is gone for good", condition(p, v1alpha1.ConditionTerminating).Message)

	l.Pod.Status.ContainerStatuses, l.Pod.Finalizers = nil, []string{"example.com/backup"}
	require.Contains(t, condition(Make(l.Input), v1alpha1.ConditionTerminating).Message, "finalizers example.com/backup block its deletion")

	l.StatefulPod.Status, l.Pod = p.Status, nil
	require.Nil(t, condition(Make(l.Input), v1alpha1.ConditionTerminating))
}

func TestALostPodComesBackOnlyAsApprovedWhereTheSetWantsThat(t *testing.T) {
	asks := func(l *look) *look { l.StatefulPod.Spec.RestoreNeedsApproval = true; return l }
	l := asks(statefulPod().claims("data"))
	p := Make(l.Input)
	require.Equal(t, Nothing, p.Verb)
	require.Empty(t, p.CreatePVCs)
	lost := condition(p, v1alpha1.ConditionPodLost)
	require.Equal(t, metav1.ConditionTrue, lost.Status, "also when nobody noted that there was one")
	require.Equal(t, "AwaitsApproval", lost.Reason)
	require.Equal(t, "the Pod is gone; it is recreated once that is approved (spec.restore of its set)", lost.Message)
	require.True(t, p.WriteStatus)

	l.StatefulPod.Status = p.Status
	l.granted(v1alpha1.ScaleOut, "").claim("data-db-0")
	l.StatefulPod.Spec.Grant.Previous.State = v1alpha1.Running
	p = Make(l.Input)
	require.Equal(t, CreatePod, p.Verb)
	require.Equal(t, "d1", p.Decision)

	p = Make(l.pod("u2", "r1", unready).Input)
	require.True(t, meta.IsStatusConditionFalse(p.Status.Conditions, v1alpha1.ConditionPodLost))
	require.Equal(t, "d1", Make(l.pod("u2", "r1").Input).Status.Finished)

	require.Equal(t, ClearPod, Make(asks(statefulPod().pod("u1", "r1", failed)).Input).Verb, "what has ended runs nothing")
	require.Equal(t, CreatePod, Make(asks(statefulPod().granted(v1alpha1.Deployment, "u1")).Input).Verb, "what was taken as approved comes back")
	require.Nil(t, condition(Make(asks(statefulPod().pod("u1", "r1")).Input), v1alpha1.ConditionPodLost))
}

func TestAPodWaitsForTheOneThatStillHasItsClaimsOrItsHostname(t *testing.T) {
	l := statefulPod().claims("data").claim("data-db-0")
	l.StatefulPod.Name, l.StatefulPod.Spec.ClaimsFrom, l.StatefulPod.Spec.Hostname = "db-0-i1", "db-0", "db-0"
	l.SiblingPods = []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Name: "db-0"}, Spec: corev1.PodSpec{Volumes: []corev1.Volume{{
		VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"}},
	}}}}}
	p := Make(l.Input)
	require.Equal(t, Nothing, p.Verb)
	require.Equal(t, "Pod db-0 still has PVC data-db-0; the Pod is created once that one is gone", p.Status.Message)

	l.SiblingPods[0].Spec = corev1.PodSpec{Hostname: "db-0"}
	require.Equal(t, "Pod db-0 still has the hostname db-0; the Pod is created once that one is gone", Make(l.Input).Wait)

	l.SiblingPods = nil
	p = Make(l.Input)
	require.Equal(t, CreatePod, p.Verb)
	require.Equal(t, "db-0", p.Pod.Spec.Hostname)
	require.Equal(t, "data-db-0", p.Pod.Spec.Volumes[0].PersistentVolumeClaim.ClaimName)
}
