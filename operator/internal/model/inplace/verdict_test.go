package inplace

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// asked is a Pod whose node has been asked for larger containers at noon.
func asked(t *testing.T) *corev1.Pod { return next(t, next(t, running(), large).Pod, large).Pod }

func condition(kind corev1.PodConditionType, reason string) corev1.PodCondition {
	return corev1.PodCondition{
		Type: kind, Status: corev1.ConditionTrue, Reason: reason, Message: "no room", LastTransitionTime: metav1.NewTime(noon.Add(-time.Hour)),
	}
}

func after(t *testing.T, pod *corev1.Pod, passed time.Duration) Step {
	s, err := Next(Change{Pod: pod, From: raw(small), To: raw(large), Decision: "d1", Now: noon.Add(passed)})
	require.NoError(t, err)
	return s
}

func TestEachReasonOfTheKubeletIsWaitedForAndThenARefusal(t *testing.T) {
	for name, c := range map[string]struct {
		condition corev1.PodCondition
		within    time.Duration
		why       string
	}{
		"never":                        {condition(corev1.PodResizePending, corev1.PodReasonInfeasible), 0, "cannot resize the containers: Infeasible: no room"},
		"not now":                      {condition(corev1.PodResizePending, corev1.PodReasonDeferred), time.Minute, "Deferred: no room"},
		"a reason of a later version":  {condition(corev1.PodResizePending, "Queued"), time.Minute, "Queued: no room"},
		"a limit below what is in use": {condition(corev1.PodResizeInProgress, corev1.PodReasonError), time.Minute, "fails to resize the containers: Error: no room"},
		"a restart that never ends":    {condition(corev1.PodResizeInProgress, ""), 5*time.Minute + 30*time.Second, "its containers are being resized"},
	} {
		pod := asked(t)
		pod.Spec.TerminationGracePeriodSeconds = ptr.To[int64](30)
		pod.Status.Conditions = []corev1.PodCondition{c.condition}
		if c.within > 0 {
			s := after(t, pod, time.Second)
			require.Equal(t, Wait, s.Kind, name)
			require.Equal(t, c.within-time.Second, s.In, name)
		}
		s := after(t, pod, c.within)
		require.Equal(t, Refuse, s.Kind, name)
		require.Contains(t, s.Why, c.why, name)

		back := Undo(pod, "d1")
		require.NotNil(t, back, name)
		require.Equal(t, running().Spec.Containers, back.Spec.Containers, name)
		require.Nil(t, Undo(back, "d1"), "%s: undone once", name)
		require.Nil(t, Undo(pod, "d2"), "%s: another decision's", name)

		pod.Status.Conditions[0].Status = corev1.ConditionFalse
		require.Equal(t, Finish, after(t, pod, c.within).Kind, "%s: carried out", name)
	}
	require.Nil(t, Undo(asked(t), "d1"), "what its node has carried out is not undone")
}

// Kubernetes 1.33 tells in the containers alone what a node has seen.
func TestANodeThatCountsNoGenerationsIsHeardByItsContainers(t *testing.T) {
	pod := asked(t)
	pod.Status.ObservedGeneration = 0
	require.Equal(t, Finish, after(t, pod, 0).Kind, "it says nothing at all")
	pod.Status.ContainerStatuses[0].Resources = running().Spec.Containers[0].Resources.DeepCopy()
	require.Equal(t, Wait, after(t, pod, time.Second).Kind, "it has the old resources")
	require.Equal(t, Finish, after(t, pod, time.Minute).Kind, "it may count them in another way")
	pod.Status.ContainerStatuses[0].Resources = pod.Spec.Containers[0].Resources.DeepCopy()
	require.Equal(t, Finish, after(t, pod, time.Second).Kind)
}
