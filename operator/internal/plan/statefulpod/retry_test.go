package statefulpod

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"assent.dev/assent/operator/api/v1alpha1"
)

// refusedAt is a Pod that its node refused as soon as it came, as a kubelet does.
func (l *look) refusedAt(uid types.UID) *look {
	return l.pod(uid, l.StatefulPod.Spec.Revision, func(p *corev1.Pod) {
		p.CreationTimestamp = metav1.NewTime(l.Now)
		p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "UnexpectedAdmissionError", Message: "Pod was rejected: no device"}
	})
}

// madeIn counts the Pods that are made within a time, if the node refuses each. Nothing but the stored status passes from one look to the next,
// as after a restart of the operator.
func (l *look) madeIn(d time.Duration) (made int, pauses []time.Duration) {
	ends := l.Now.Add(d)
	for l.Now.Before(ends) && made < 100 {
		l.refusedAt(types.UID(fmt.Sprint("u", made)))
		made++
		p, began := Make(l.Input), l.Now
		for p.Verb != ClearPod {
			l.StatefulPod.Status, l.Now = p.Status, l.Now.Add(p.Wake)
			p = Make(l.Input)
		}
		l.StatefulPod.Status = p.Status
		pauses = append(pauses, l.Now.Sub(began))
	}
	return made, pauses
}

func TestANodeThatRefusesEachPodGetsTheNextOneLaterAndLater(t *testing.T) {
	made, pauses := statefulPod().madeIn(time.Hour)
	require.Less(t, made, 25)
	require.Equal(t, []time.Duration{0, 2 * time.Second, 4 * time.Second, 8 * time.Second}, pauses[:4], "the first one is recreated at once")
	require.Equal(t, 5*time.Minute, pauses[len(pauses)-1])
}

func TestAPodThatWaitsForItsNextTrySaysWhyItsNodeRefusedTheLast(t *testing.T) {
	l := statefulPod().refusedAt("u1")
	p := Make(l.Input)
	require.Equal(t, ClearPod, p.Verb)
	require.True(t, p.WriteStatus)
	require.Equal(t, "its Pod has ended: UnexpectedAdmissionError: Pod was rejected: no device", p.Status.Message)

	l.StatefulPod.Status = p.Status
	p = Make(l.refusedAt("u2").Input)
	require.Equal(t, Nothing, p.Verb)
	require.True(t, p.WriteStatus)
	require.Equal(t, 2*time.Second, p.Wake)
	require.Equal(t, "2 Pods in a row have ended, the next one is created at 12:00:02 UTC: UnexpectedAdmissionError: Pod was rejected: no device", p.Status.Message)
	require.Equal(t, CreatePod, Make(func() Input { l.StatefulPod.Status, l.Pod = p.Status, nil; return l.Input }()).Verb, "somebody who deletes it need not wait")
}

func TestAPodThatLastedIsMadeAgainAtOnceWhateverWasBefore(t *testing.T) {
	l := statefulPod()
	l.madeIn(time.Hour)
	l.pod("new", "r1", func(p *corev1.Pod) { p.CreationTimestamp = metav1.NewTime(l.Now) })
	p := Make(l.Input)
	require.NotNil(t, p.Status.Ended, "it may be the next")
	require.Equal(t, 5*time.Minute, p.Wake)
	l.StatefulPod.Status = p.Status
	require.Nil(t, Make(later(l, 5*time.Minute).Input).Status.Ended)

	failed(l.Pod)
	p = Make(l.Input)
	require.Equal(t, ClearPod, p.Verb)
	require.Equal(t, int32(1), p.Status.Ended.Times)
}

func TestAnApprovedStartDoesNotWaitForWhatWasBeforeIt(t *testing.T) {
	l := statefulPod()
	l.madeIn(time.Hour)
	l.granted(v1alpha1.Deployment, "before").refusedAt("u1")
	p := Make(l.Input)
	require.Equal(t, ClearPod, p.Verb)
	require.True(t, p.WriteStatus, "though a step is under way")
	require.Equal(t, int32(1), p.Status.Ended.Times)

	l.StatefulPod.Status = p.Status
	require.Equal(t, 2*time.Second, Make(l.refusedAt("u2").Input).Wake)
}
